package backup

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// eachObject calls begin with the header of a backup, and then visit with each object. Every object has its Collection
// set.
func (a *Archive) eachObject(ctx context.Context, b Backup, begin func(*objects.Header), visit func(model.Object) error) error {
	copied, err := a.copyOf(ctx, b)
	if err != nil {
		return err
	}
	return copied.consume(func(export io.Reader) error { return readExport(export, begin, visit) })
}

// readExport parses an uncompressed export. Like eachObject, it calls begin with the header, and then visit with each
// object.
func readExport(export io.Reader, begin func(*objects.Header), visit func(model.Object) error) error {
	r := objects.NewReader(export)
	o, err := r.Next()
	if r.Header() == nil || len(r.Header().Collections) == 0 {
		return model.Errorf(model.CodeConflict, "the file of a backup is no export")
	}
	begin(r.Header())
	for ; err == nil; o, err = r.Next() {
		o.Collection = cmp.Or(o.Collection, r.Header().Collections[0])
		if err := visit(o); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// copyOf downloads an intact copy of a backup's compressed export to a temporary file.
func (a *Archive) copyOf(ctx context.Context, b Backup) (copied spooled, err error) {
	for _, d := range b.destinations {
		if copied, err = a.spool(func(w io.Writer) error { return checkCopy(ctx, d.in(b.folder), b, w) }); err == nil {
			return copied, nil
		}
		copied.close()
		err = a.explainCopy(ctx, d, b, err)
	}
	return spooled{}, err
}
