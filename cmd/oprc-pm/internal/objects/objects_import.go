package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// batchBytes is the size of a request of an import. A larger object goes alone.
	batchBytes = 1 << 20
	// batchesAtOnce keeps the data grid busy while the next batch travels.
	batchesAtOnce = 2
	// batchAttempts limits how often a batch is tried at a data grid that times out. Each pause is batchPause longer.
	batchAttempts = 4
	batchPause    = 500 * time.Millisecond
)

const importHelp = `Write the objects in a file to a deployment, and read each back. The file is an export,
or JSON Lines, or a JSON array, and may be compressed with gzip. All of it is checked
first, so a faulty file or a cut-off export writes nothing. You can interrupt the command,
and repeat it to go on.

An object that only lacks entries is completed. One with other values or more entries is
left alone; --overwrite replaces it, and deletes its entries that the file lacks. No
object is ever deleted. An import may fire triggers. The command names the objects that
fail, imports the rest, and exits with 1.

` + backupNamesHelp + "\n\n" + outageHelp + `

An import does not turn the time back: newer objects stay, and a data grid never takes a
deleted id again. For that, use objects restore.

A line is one object, and needs only the id:
  {"id": "c1", "entries": {"count": 5, "name": "Ann"}}

  id          up to 160 letters, digits and ._:- or a whole number; stored in lower case
  collection  default: the first
  partition   default: 0
  entries     values that are JSON, as the SDKs store fields; stored without spaces
  text        other text, stored without quotes: {"note": "two words"}
  base64      other bytes: {"photo": "/9j/4A=="}
  crdt_maps   values of the type CRDT_MAP, in base64
  triggers    {"data_trigger": {"KEY": {"on_create": [CALL], "on_update": …, "on_delete": …}},
               "func_trigger": {"METHOD": {"on_complete": [CALL], "on_error": …}}}
              A CALL has cls_id and fn_id, and may have partition_id, object_id and req_options.
  exact_id    an export sets it if a module has used any other id, such as one with capitals
  hidden      an export sets it if the id was deleted, and has entries again
              An import skips and names the objects with either mark; objects restore writes them.

` + tableHelp + ` With --overwrite, an empty cell is refused.

` + encodingHelp + `

After --overwrite, a site gets its publications again, within half a minute.

If the deployment has none of the collections that an export names, they are paired in order.

With many clusters, each gets the same file, but one site's export is refused. If -f names a
directory, each gets its own file from there: CLUSTER.jsonl, or else CLUSTER.jsonl.gz. With
--from-backup, each gets its own backup.
An offline cluster gets nothing; objects publish also reaches it when it returns.

` + many.Help

func (p commands) objectsImportCommand() *cobra.Command {
	var files []string
	var choice many.Choice
	im := &objectImport{}
	cmd := p.objectsFlags(&choice.Cluster, &cobra.Command{
		Use:   "import DEPLOYMENT (-f FILE | --from-backup ID)",
		Short: "Write the objects in a file or a backup to a deployment",
		Long:  importHelp,
		Example: `  oprc-pm objects import cart -f cart.jsonl
  oprc-pm objects import cart --from-backup latest
  oprc-pm objects import meter --all-clusters --from-backup replaced --prefix r-
  oprc-pm objects import stock --all-clusters -f opening.jsonl.gz --overwrite
  oprc-pm objects import meter --cluster edge-1,edge-2 -f meters/`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			var path string
			switch {
			case im.backup != "" && len(files) > 0:
				return cli.Usagef("use either -f or --from-backup")
			case im.backup == "" && len(files) == 0:
				return cli.Usagef("name the file with -f FILE, or standard input with -f -, or a backup with --from-backup ID")
			case im.backup == "" && im.prefix != "":
				return cli.Usagef("--prefix needs --from-backup")
			case im.backup != "" && im.encoding.name != "":
				return cli.Usagef("--encoding needs -f FILE")
			case len(files) > 1:
				return cli.Usagef("-f is given %d times; import each file by itself", len(files))
			case len(files) == 1:
				path = files[0]
			}
			if im.idPattern != "" && (path == "" || isDirectory(path)) {
				return cli.Usagef("--id needs -f with one file")
			}
			im.key, im.cluster = args[0], choice.Cluster
			return p.WithClient(func(c *client.Client) error {
				if choice.IsMany() {
					return p.importMany(cmd.Context(), c, im, path, &choice)
				}
				return p.Allowing(cmd.Context(), &im.allowed, func() error { return p.importObjects(cmd.Context(), c, im, path) })
			})
		},
	})
	cmd.Flags().StringArrayVarP(&files, "filename", "f", nil, "`FILE` or directory to read, or - for standard input")
	backupFlag(cmd, &im.backup, "read the backup with")
	cmd.Flags().StringVar(&im.prefix, "prefix", "", "take only the objects of the backup whose ids begin with `TEXT`")
	cmd.Flags().BoolVar(&im.overwrite, "overwrite", false, "replace objects that exist with other contents, and delete their entries that the file lacks")
	idFlag(cmd, &im.idPattern)
	encodingFlag(cmd, &im.encoding)
	cli.AllowFlag(cmd, &im.allowed)
	choice.Flags(cmd)
	return cmd
}

func (p commands) importObjects(ctx context.Context, c *client.Client, im *objectImport, path string) error {
	file, err := p.openImport(ctx, c, im, path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	return p.importFile(ctx, c, im, file)
}

// openImport opens the backup or the file of an import, and sets its source.
func (p commands) openImport(ctx context.Context, c *client.Client, im *objectImport, path string) (*os.File, error) {
	file, err := p.openSource(ctx, c, im, path)
	if err != nil || !isTable(im.source, im.idPattern, im.text(ctx, file)) {
		return file, err
	}
	defer func() { _ = file.Close() }() // only read
	return p.spoolTable(im, fromStart(ctx, file))
}

func (p commands) openSource(ctx context.Context, c *client.Client, im *objectImport, path string) (_ *os.File, err error) {
	switch {
	case im.backup != "":
		im.source = "backup " + im.backup
		return p.fetchBackup(ctx, c, im)
	case path == "-":
		im.source = "standard input"
		return p.spool(im.source, p.In)
	case isDirectory(path):
		if path, err = fileOfCluster(path, im.cluster); err != nil {
			return nil, err
		}
		path = orPacked(path)
	}
	im.source = path
	return p.openToReadTwice(path)
}

// importFile imports the objects of an open file, and prints the result.
func (p commands) importFile(ctx context.Context, c *client.Client, im *objectImport, file *os.File) error {
	begun, target := p.Now(), "deployment/"+im.key
	if im.isOneOfMany {
		target = cli.Cell(im.cluster)
	}
	if err := p.sendObjects(ctx, c, im, file); err != nil {
		return p.importStopped(ctx, im, "written", err)
	}
	p.Printf("%s: %s written, %d unchanged (in %s)\n", target, model.Counted(im.tally.written, "object"), im.tally.unchanged,
		p.Now().Sub(begun).Round(10*time.Millisecond))
	if im.backup != "" {
		p.closeImported(ctx, c, im)
	}
	return im.tally.failures("imported")
}

// objectImport is one import.
type objectImport struct {
	key, cluster string
	overwrite    bool
	allowed      model.Allowed
	// backup is the id of the backup to read, or "" for a file.
	backup string
	// prefix chooses among its objects.
	prefix string
	// idPattern is the value of --id.
	idPattern string
	// encoding is that of the file from which the objects are read.
	encoding fileEncoding
	// source names the file in messages.
	source string
	// isOneOfMany: the command also imports into other clusters.
	isOneOfMany bool
	// checked: the file is sound, so batches may have been sent.
	checked bool
	tally   importTally
}

// sendObjects checks a whole file, and then sends its objects. The tally has those that fail.
func (p commands) sendObjects(ctx context.Context, c *client.Client, im *objectImport, file *os.File) error {
	defer p.showProgress(im.tally.progress)()
	collections, err := c.ObjectCollections(ctx, im.key, im.cluster)
	if err != nil {
		return err
	}
	checked, err := im.check(ctx, file, collections)
	if err != nil {
		return err
	}
	im.checked = true
	im.tally.begin(checked.Count, collections)
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(batchesAtOnce)
	if im.isOneOfMany { // each batch counts as a transfer, and the other clusters need theirs
		group.SetLimit(1)
	}
	err = inBatches(objects.NewReader(im.text(sending, file)), checked.Collections, func(lines []byte) {
		group.Go(func() error { return im.send(sending, c, lines) })
	})
	if failed := group.Wait(); failed != nil || err == nil {
		return failed
	}
	return fmt.Errorf("read %s again: %w", im.source, err)
}

// check reads a whole file, and returns its first fault.
func (im *objectImport) check(ctx context.Context, file *os.File, collections []model.ObjectCollection) (objects.FileSummary, error) {
	checked, err := objects.CheckFile(im.text(ctx, file), collections)
	if err != nil {
		return checked, fmt.Errorf("%s: %w", im.source, withEncodingAdvice(err))
	}
	return checked, nil
}

// send imports one batch. The client repeats it if a node fails, and send does so if the node loses
// its connection to the data grid.
func (im *objectImport) send(ctx context.Context, c *client.Client, lines []byte) error {
	for attempt := 1; ; attempt++ {
		var result model.ImportResult
		err := objects.RetryWhileDisconnected(ctx, func() (err error) {
			result, err = c.ImportObjects(ctx, im.key, im.cluster, lines, im.overwrite)
			return err
		})
		if err == nil {
			return im.tally.add(result)
		}
		if model.CodeOf(err) != model.CodeClusterTimeout || attempt == batchAttempts || !wait.For(ctx, time.Duration(attempt)*batchPause) {
			return err
		}
	}
}

// text reads the import's file from its start, as UTF-8. A backup is our own file, and is not decoded.
func (im *objectImport) text(ctx context.Context, file *os.File) io.Reader {
	if im.backup != "" {
		return fromStart(ctx, file)
	}
	return im.encoding.decoded(fromStart(ctx, file))
}

// fromStart reads a file from its start, until ctx ends.
func fromStart(ctx context.Context, file *os.File) io.Reader {
	var at int64
	return readerFunc(func(b []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		n, err := file.ReadAt(b, at)
		at += int64(n)
		return n, err
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// inBatches calls send with the lines of each request. names gives the target's collections.
func inBatches(r *objects.Reader, names map[string]string, send func(lines []byte)) error {
	var batch, line []byte
	for count := 0; ; count++ {
		o, err := r.Next()
		if errors.Is(err, io.EOF) {
			if count > 0 {
				send(batch)
			}
			return nil
		}
		if err != nil {
			return err
		}
		if name, known := names[o.Collection]; known {
			o.Collection = name
		}
		line = append(o.AppendJSON(line[:0]), '\n')
		if count == model.MaxObjectsPerRequest || count > 0 && len(batch)+len(line) > batchBytes {
			send(batch)
			batch, count = nil, 0
		}
		batch = append(batch, line...)
	}
}

// importStopped returns the error of an import that has not tried every object, with what it has done.
// verb says what the command does to an object.
func (p commands) importStopped(ctx context.Context, im *objectImport, verb string, cause error) error {
	if !im.checked {
		return fmt.Errorf("import into deployment/%s: %w\nnothing was written", im.key, cause)
	}
	if refusal, is := errors.AsType[*client.Error](cause); is && refusal.Status < http.StatusInternalServerError && im.tally.written+im.tally.unchanged+im.tally.failed == 0 {
		return fmt.Errorf("import into deployment/%s: %w", im.key, cause) // it names its own remedy
	}
	done := fmt.Sprintf("at least %s %s and %d unchanged, of %d; repeat the command to go on", model.Counted(im.tally.written, "object"), verb, im.tally.unchanged, im.tally.total)
	if ctx.Err() != nil {
		// An interrupted run prints no error.
		p.Errorf("deployment/%s: interrupted with %s\n", im.key, done)
		return cause
	}
	return errors.Join(fmt.Errorf("import into deployment/%s: %w\n%s", im.key, cause, done), im.tally.failures("imported"))
}
