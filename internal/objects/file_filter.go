package objects

import (
	"errors"
	"io"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// FilterExport copies a complete export, but keeps only the objects whose ids begin with prefix, ignoring case. prefix
// must be in lower case.
func FilterExport(to io.Writer, export io.Reader, prefix string) error {
	r := NewReader(export)
	o, err := r.Next()
	if r.Header() == nil {
		return errors.Join(model.Errorf(model.CodeInvalid, "the first line of the export is missing"), err)
	}
	file := NewPrefixWriter(to, r.Header().Deployment, r.Header().Collections, prefix)
	for ; err == nil; o, err = r.Next() {
		if strings.EqualFold(o.ID[:min(len(o.ID), len(prefix))], prefix) {
			if err := file.Write(o); err != nil {
				return err
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	return file.Finish()
}
