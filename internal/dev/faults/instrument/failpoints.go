package instrument

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/gofail/code"
)

// addFailpoints enables the failpoints of the program's own packages, and returns their names.
func (o *overlay) addFailpoints(packages []goPackage) (names []string, err error) {
	for _, p := range packages {
		if p.Module == nil || !p.Module.Main {
			continue
		}
		var points []*code.Failpoint
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			content, err := o.read(path)
			if err != nil {
				return nil, err
			}
			if !bytes.Contains(content, []byte("// gofail: var ")) {
				continue
			}
			var changed bytes.Buffer
			found, err := code.ToFailpoints(&changed, bytes.NewReader(content))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			if err := o.write(path, changed.Bytes()); err != nil {
				return nil, err
			}
			points = append(points, found...)
		}
		if len(points) == 0 {
			continue
		}
		var bindings bytes.Buffer
		if err := code.NewBinding(p.Name, points).Write(&bindings); err != nil {
			return nil, err
		}
		if err := o.write(filepath.Join(p.Dir, "failpoints_on.go"), bindings.Bytes()); err != nil {
			return nil, err
		}
		for _, point := range points {
			names = append(names, point.Name())
		}
	}
	slices.Sort(names)
	return names, nil
}
