package objects

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// This file decides what becomes of a file that an earlier export has left. A nightly job writes each day's sales to
// the same place, so one day's file must never pass for another's.

// earlierFile is what a path has before an export. The zero value stands for no regular file.
type earlierFile struct {
	written    time.Time
	hasObjects bool
	// prefix is that of its export.
	prefix string
}

func fileAt(path string) (f earlierFile) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return f
	}
	f.written = info.ModTime()
	file, err := os.Open(path)
	if err != nil {
		return f
	}
	defer func() { _ = file.Close() }() // only read
	text, err := unpacking(file)
	if err != nil {
		return f
	}
	export := objects.NewReader(model.NewTextReader(text)) // a shell may have saved it as UTF-16
	_, err = export.Next()
	f.hasObjects = err == nil
	if header := export.Header(); header != nil {
		f.prefix = header.Prefix
	}
	return f
}

// hasOtherPrefix reports whether the file and a new export are about different parts of the objects.
func (f earlierFile) hasOtherPrefix(prefix string) bool {
	return f.prefix != "" && prefix != "" && !strings.EqualFold(f.prefix, prefix)
}

// outranksEmpty reports whether the file must stay, because an export without objects may mean that they are lost.
func (f earlierFile) outranksEmpty(prefix string) bool {
	return f.hasObjects && !f.hasOtherPrefix(prefix)
}

// tellOfEarlierFile warns of the file of a cluster that was not exported, and renames it if it has another prefix.
func (p commands) tellOfEarlierFile(asked *objectExport, path string) {
	f := fileAt(path)
	if f.written.IsZero() {
		return
	}
	text := fmt.Sprintf("%s is from an earlier export, %s ago", path, cli.Age(p.Now(), &f.written))
	if f.hasOtherPrefix(asked.prefix) {
		text += fmt.Sprintf(", with the prefix %q", f.prefix)
		if err := os.Rename(path, path+".old"); err != nil {
			text += ": " + err.Error()
		} else {
			text += ", so it is now " + path + ".old"
		}
	}
	p.Warn("deployment/"+asked.key, text)
}
