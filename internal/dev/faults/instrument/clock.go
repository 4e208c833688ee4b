package instrument

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
)

// readsClock matches the calls that read the system clock.
var readsClock = regexp.MustCompile(`\btime\.(Now|Since|Until)\b`)

// clockOf is the template of a source file that is added to each package that reads the time. It defines replacements
// for time.Now, time.Since and time.Until, which read a wall clock that tests can shift.
const clockOf = `package %s

import "github.com/oprc/oprc-pm/internal/dev/faults/clock"

var wallNow, wallSince, wallUntil = clock.Now, clock.Since, clock.Until
`

// replaceClock makes the program's own packages read the time from package clock.
func (o *overlay) replaceClock(packages []goPackage) error {
	for _, p := range packages {
		if p.Module == nil || !p.Module.Main {
			continue
		}
		found := false
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			content, err := o.read(path)
			if err != nil {
				return err
			}
			if !readsClock.Match(content) {
				continue
			}
			found = true
			changed := readsClock.ReplaceAll(content, []byte("wall$1"))
			// The file may now have no other use of its import of time, so add one.
			changed = append(bytes.TrimRight(changed, "\n"), "\n\nvar _ time.Duration\n"...)
			if err := o.write(path, changed); err != nil {
				return err
			}
		}
		if !found {
			continue
		}
		if err := o.write(filepath.Join(p.Dir, "clock_wrong.go"), fmt.Appendf(nil, clockOf, p.Name)); err != nil {
			return err
		}
	}
	return nil
}
