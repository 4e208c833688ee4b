package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) objectsExportCommand() *cobra.Command {
	var file string
	var choice many.Choice
	export := &objectExport{}
	cmd := p.objectsFlags(&choice.Cluster, &cobra.Command{
		Use:   "export DEPLOYMENT [-f FILE]",
		Short: "Write all objects of a deployment to a file",
		Long: `Write all objects of a deployment as JSON Lines, one object a line. The first line names
the deployment and its collections, and the last line counts the objects. Equal objects
give equal files. objects import --help explains the lines.

The command exits with 0 only if the export is whole, and only then does FILE appear or
change. An export without objects does not replace a file that has some, unless that is
the export of another --prefix. A new file is private to you. Prefer -f to >, which
empties the file first.

An export is no snapshot while writers run: each object is read at another time, and a
new one may be missing. Stop the writers before you move or delete the deployment.

An export may take any time, but fails if the node is silent for 10 minutes.

If -f names a directory, as it must with many clusters, each cluster gets a file
CLUSTER.jsonl there. With one cluster, end the name of a new directory with a slash.
If one of many clusters is not exported, its file of another --prefix gets the suffix .old.

` + backupNamesHelp + "\n\n" + outageHelp + "\n\n" + many.Help,
		Example: `  oprc-pm objects export cart -f cart.jsonl
  oprc-pm objects export cart --from-backup latest -f yesterday.jsonl
  oprc-pm objects export meter --all-clusters -f meters/
  oprc-pm objects export meter --all-clusters --prefix r-20270131 -f readings/
  oprc-pm objects export cart | jq 'select(.entries.total > 100)'`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			export.key, export.cluster = args[0], choice.Cluster
			return p.WithClient(func(c *client.Client) error {
				return p.Allowing(cmd.Context(), &export.allowed, func() error {
					switch {
					case choice.IsMany():
						return p.exportMany(cmd.Context(), c, export, file, &choice)
					case isDirectory(file):
						return p.exportInto(cmd.Context(), c, export, file)
					}
					return p.exportObjects(cmd.Context(), c, export, file)
				})
			})
		},
	})
	cmd.Flags().StringVarP(&file, "filename", "f", "-", "`FILE` or directory to write, or - for standard output")
	backupFlag(cmd, &export.backup, "write the objects in the backup with")
	cmd.Flags().StringVar(&export.prefix, "prefix", "", "write only the objects whose ids begin with `TEXT`")
	cli.AllowFlag(cmd, &export.allowed)
	choice.Flags(cmd)
	return cmd
}

// exportInto writes the file of a cluster into a directory.
func (p commands) exportInto(ctx context.Context, c *client.Client, export *objectExport, dir string) error {
	file, err := fileOfCluster(dir, export.cluster)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return p.exportObjects(ctx, c, export, file)
}

func (p commands) exportObjects(ctx context.Context, c *client.Client, export *objectExport, file string) (err error) {
	begun, key, where := p.Now(), export.key, ""
	if p.IsOutput(file) {
		info, isFile := p.OutputFile()
		export.toDevice, export.toPipe = p.WritesToDevice(), isFile && info.Mode()&os.ModeNamedPipe != 0
		err = p.receiveExport(ctx, c, export, p.Out)
	} else {
		info, missing := os.Stat(file)
		export.toDevice, where = missing == nil && info.Mode()&os.ModeCharDevice != 0, " to "+file
		err = namedfile.Write(file, 0o600, func(w io.Writer) error {
			err := p.receiveExport(ctx, c, export, w)
			// After a change with --lose-objects, the file has the only copy.
			if err == nil && export.count.Load() == 0 && fileAt(file).outranksEmpty(export.prefix) {
				return fmt.Errorf("the export has no objects, but %s has some, so the file is unchanged\n"+
					"to bring them back, use objects import; to export anyway, remove the file or choose another name", file)
			}
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("export the objects of deployment/%s: %w", key, err)
	}
	p.Errorf("deployment/%s: %s exported%s (%s in %s)%s\n", key, model.Counted(int(export.count.Load()), "object"), where,
		humanize.IBytes(export.bytes.Load()), p.Now().Sub(begun).Round(10*time.Millisecond), export.origin(p.Now()))
	p.WarnOfSuffix(file)
	p.Warn("deployment/"+key, export.Warnings...)
	if export.marked > 0 {
		p.Warn("deployment/"+key, fmt.Sprintf(`the export is whole, but an import skips %s with "exact_id" or "hidden", such as %.100q. `+
			"Only objects restore brings those back, from a backup", model.Counted(export.marked, "object"), export.lastMarked))
	}
	if len(export.tooLarge) > 0 {
		p.Warn("deployment/"+key, fmt.Sprintf("the export is whole, but an import cannot bring back an object with an entry of more than %d bytes. "+
			"Have the class split these entries before you give up the objects: %s", objects.MaxEntryBytes, model.NameList(export.tooLarge)))
	}
	return nil
}

// objectExport is one export, and what has arrived of it.
type objectExport struct {
	key, cluster string
	// backup is the id of the backup to read, or "" for the data grids.
	backup  string
	prefix  string
	allowed model.Allowed
	// toDevice: the export may go to a terminal. toPipe: its reader may print to one. Neither leaves
	// room for a line of progress.
	toDevice, toPipe bool

	bytes atomic.Uint64
	count atomic.Int64
	// tooLarge names the entries that an import would refuse.
	tooLarge []string
	// marked counts the objects that an import would skip.
	marked     int
	lastMarked string
	// ExportInfo is what the node has said about it.
	client.ExportInfo
}

// origin names the backup that was read, because a name such as latest may stand for an old one.
func (e *objectExport) origin(now time.Time) string {
	if e.BackupID == "" {
		return ""
	}
	return fmt.Sprintf(", from backup %s, made %s ago", cli.Cell(e.BackupID), cli.Age(now, &e.BackedUpAt))
}

// open asks for the export. A node sends a backup whole, so the prefix is applied here.
func (e *objectExport) open(ctx context.Context, c *client.Client) (_ io.ReadCloser, err error) {
	asked, filter := e.prefix, ""
	if e.backup != "" && e.prefix != "" {
		asked = ""
		if filter, err = checkPrefix(e.prefix); err != nil {
			return nil, err
		}
	}
	body, info, err := c.OpenExport(ctx, e.key, e.cluster, e.backup, asked, e.allowed...)
	e.ExportInfo = info
	if err != nil || filter == "" {
		return body, err
	}
	filtered, w := io.Pipe()
	go func() { // it ends with the body, or when the caller closes the result
		_ = w.CloseWithError(errors.Join(objects.FilterExport(w, body, filter), body.Close()))
	}()
	return filtered, nil
}

// receiveExport copies an export to w, and fails unless it is whole. An export that breaks is not
// resumed, because no node could tell whether the data grid has restarted meanwhile.
func (p commands) receiveExport(ctx context.Context, c *client.Client, e *objectExport, w io.Writer) error {
	if e.toDevice {
		w = &wholeLines{w: cli.Escaping{W: w}}
	} else if !e.toPipe {
		defer p.showProgress(func() string {
			return fmt.Sprintf("%s exported, %s", model.Counted(int(e.count.Load()), "object"), humanize.IBytes(e.bytes.Load()))
		})()
	}
	if err := findServer(ctx, c, e.key); err != nil && (e.backup == "" || !client.IsNotFound(err)) {
		return err
	}
	body, err := e.open(ctx, c)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // only read
	var writing error
	err = objects.CheckExport(io.TeeReader(body, cli.WriterFunc(func(b []byte) (n int, _ error) {
		e.bytes.Add(uint64(len(b)))
		if writing == nil {
			n, writing = w.Write(b)
		}
		return n, writing
	})), &e.count, func(id string) {
		e.marked, e.lastMarked = e.marked+1, id
	}, func(id, key string, size int) {
		e.tooLarge = append(e.tooLarge, fmt.Sprintf("%.100q of object %s (%s)", key, cli.Cell(id), humanize.IBytes(uint64(size))))
	})
	switch {
	case writing != nil:
		return writing
	case err == nil || ctx.Err() != nil:
		return err
	case model.CodeOf(err) != model.CodeInvalid:
		err = fmt.Errorf("the connection to the node failed after %s: %w", model.Counted(int(e.count.Load()), "object"), err)
	}
	// The reader takes a short export for invalid input, but this one is not the user's.
	return cli.ExitWith(cli.ExitFailure, fmt.Errorf("%w\nthe export is not whole; repeat the command", err))
}

// wholeLines passes on only complete lines, so that no write ends inside a character.
type wholeLines struct {
	w    io.Writer
	held []byte
}

// Write implements io.Writer.
func (l *wholeLines) Write(b []byte) (n int, err error) {
	end := bytes.LastIndexByte(b, '\n') + 1
	if end > 0 {
		_, err = l.w.Write(append(l.held, b[:end]...))
		l.held = l.held[:0]
	}
	l.held = append(l.held, b[end:]...)
	return len(b), err
}
