package backup

import (
	"bytes"
	"context"
	"io"
	"os"
	"path"

	"github.com/oprc/oprc-pm/internal/destination"
)

// feedPlace implements changefeed.Storage for one folder at a backup destination.
type feedPlace struct {
	archive *Archive
	to      Destination
	folder  string
}

func (p feedPlace) explain(err error) error {
	if err == nil {
		return nil
	}
	return p.to.failure(err)
}

// listWith runs list with a timeout, after it has checked that the destination responds.
func listWith[T any](ctx context.Context, p feedPlace, list func(context.Context) ([]T, error)) ([]T, error) {
	if err := p.to.probe(ctx); err != nil {
		return nil, p.explain(err)
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	found, err := list(ctx)
	return found, p.explain(err)
}

func (p feedPlace) List(ctx context.Context) ([]destination.File, error) {
	return listWith(ctx, p, p.to.in(p.folder).ListAll)
}

func (p feedPlace) Folders(ctx context.Context) ([]string, error) {
	return listWith(ctx, p, p.to.in(p.folder).Folders)
}

func (p feedPlace) Walk(ctx context.Context, folder string) ([]destination.File, error) {
	return listWith(ctx, p, p.to.in(path.Join(p.folder, folder)).Walk)
}

func (p feedPlace) Read(ctx context.Context, name string, to io.Writer) error {
	return p.explain(read(ctx, p.to.in(p.folder), name, func(r io.Reader) error {
		_, err := io.Copy(to, r)
		return err
	}))
}

func (p feedPlace) Put(ctx context.Context, name string, text []byte) error {
	return p.explain(p.archive.put(ctx, p.to, p.folder, name, int64(len(text)), bytes.NewReader(text)))
}

func (p feedPlace) PutCompressed(ctx context.Context, name, header string, write func(io.Writer) error) error {
	own, sum, err := p.archive.spoolPacked(header, write)
	defer own.close()
	if err != nil {
		return err
	}
	folder, name := path.Split(path.Join(p.folder, name))
	if err := p.archive.put(ctx, p.to, folder, name, own.size, own.file); err != nil {
		return p.explain(err)
	}
	return p.explain(verify(ctx, p.to.in(folder), name, sum, io.Discard))
}

func (p feedPlace) Remove(ctx context.Context, name string) error {
	return p.explain(p.to.in(p.folder).Remove(ctx, name))
}

func (p feedPlace) Spool(write func(io.Writer) error, use func(*io.SectionReader) error) error {
	text, err := p.archive.spool(write)
	defer text.close()
	if err != nil {
		return err
	}
	return use(io.NewSectionReader(text.file, 0, text.size))
}

// CreateTempFile implements changefeed.Storage. It allows the file only half of the spare disk space, because backups
// need the rest more urgently.
func (p feedPlace) CreateTempFile() (_ *os.File, room int64, _ error) {
	dir, err := p.archive.TempDir()
	if err != nil {
		return nil, 0, err
	}
	spare, err := p.archive.SpareBytes(dir)
	if err != nil {
		return nil, 0, err
	}
	file, err := destination.UnlinkedTempFile(dir)
	return file, (spare - spaceMargin) / 2, err
}
