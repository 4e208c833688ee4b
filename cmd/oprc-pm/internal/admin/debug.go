package admin

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/storage"
)

// debugOptions are the flags of debug.
type debugOptions struct {
	out, node string
	span      time.Duration
}

func (p commands) debugCommand() *cobra.Command {
	o := debugOptions{span: 5 * time.Second}
	cmd := &cobra.Command{
		Use:   "debug",
		Short: "Collect diagnostics from all nodes for a bug report",
		Long: `Write one archive with diagnostics from every node: version, masked settings, status, two
samples of the metrics, profiles, the last 1,000 log lines and events, and the state of
disk, memory and CPU. The archive contains no documents and no environment variables.
It does contain names of deployments and machines, so review it before you share it.

Nodes that don't respond are listed in index.txt. You need the admin role, or the socket
of a node on this machine (--data-dir).`,
		Example: `  oprc-pm debug --data-dir /var/lib/oprc-pm
  oprc-pm debug --server https://pm.example.com --out fault.tar.gz
  kubectl exec oprc-pm-0 -- oprc-pm debug --data-dir /data/node --out - > fault.tar.gz`,
		Args: cli.UsageArgs(cobra.NoArgs),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.span < 0 || o.span > diagnosis.MaxProfileDuration {
			return cli.Usagef("--for must be at most %v", diagnosis.MaxProfileDuration)
		}
		return p.WithClient(func(c *client.Client) error { return p.debug(cmd.Context(), c, o) })
	}
	p.OwnerFlags(cmd)
	cmd.Flags().StringVar(&o.out, "out", "", "`FILE` for the archive, - for standard output; default: oprc-pm-debug-TIME.tar.gz")
	cmd.Flags().StringVar(&o.node, "node", "", "collect only from the `NODE` with this name or id; default: all")
	cmd.Flags().DurationVar(&o.span, "for", o.span, "how long to observe each node")
	return cmd
}

func (p commands) debug(ctx context.Context, c *client.Client, o debugOptions) error {
	nodes, err := cli.MembersNamed(ctx, c, o.node)
	if err != nil {
		return fmt.Errorf("debug: %w", err)
	}
	a := newDebugArchive(p.Now())
	if o.out == "" {
		o.out = a.root + ".tar.gz"
	}
	if o.out != "-" {
		if err := namedfile.CheckWritable(o.out); err != nil {
			return fmt.Errorf("write the archive: %w; name another file with --out, or - for standard output", err)
		}
	}
	failed := p.collectReports(ctx, c, nodes, o.span, a)
	if failed == len(nodes) {
		return fmt.Errorf("debug: no node sent a report: %w", a.last)
	}
	data, err := a.close()
	if err != nil {
		return fmt.Errorf("debug: %w", err)
	}
	if o.out == "-" {
		_, err := p.Out.Write(data)
		return err
	}
	if err := namedfile.Write(o.out, 0o600, namedfile.Bytes(data)); err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}
	p.Printf("%s\n", o.out)
	return nil
}

// collectReports adds the nodes' reports to the archive, and returns how many nodes sent none.
func (p commands) collectReports(ctx context.Context, c *client.Client, nodes []storage.Member, span time.Duration, a *debugArchive) (failed int) {
	p.progress("observing %d nodes for %v", len(nodes), span)
	request := func(id string) client.Request {
		r := cli.AboutNode(client.APIPath("cluster", "report"), id, url.Values{"seconds": {strconv.Itoa(int(span.Seconds()))}})
		r.ExtraTimeout = span + reportPatience
		r.NoRetry = true
		return r
	}
	p.AskNodes(ctx, c, nodes, request, func(m storage.Member, body []byte, err error) {
		if err == nil {
			err = a.merge(m.Name, body)
		}
		if err != nil {
			failed++
			a.last = err
			a.note("%s: MISSING: %v", m.Name, err)
			p.progress("node/%s sent no report: %v", m.Name, err)
			return
		}
		a.note("%s: release %s, %s", m.Name, m.Version, m.Role)
		p.progress("node/%s sent %d KiB", m.Name, len(body)>>10)
	})
	return failed
}

// reportPatience is the time that a node gets for its report, on top of the observation time.
const reportPatience = 30 * time.Second

func (p commands) progress(format string, args ...any) {
	p.Errorf("%s\n", cli.Message(fmt.Sprintf(format, args...)))
}

// debugArchive is a compressed tar. It is built in memory, because its content is small.
type debugArchive struct {
	// root is the top folder in the archive, and the base name of the file.
	root  string
	now   time.Time
	data  bytes.Buffer
	zip   *gzip.Writer
	files *tar.Writer
	index strings.Builder
	// last is the most recent error from a node; err is the error that aborted the archive.
	last, err error
}

func newDebugArchive(now time.Time) *debugArchive {
	a := &debugArchive{root: "oprc-pm-debug-" + now.UTC().Format("20060102T150405Z"), now: now}
	a.zip = gzip.NewWriter(&a.data)
	a.files = tar.NewWriter(a.zip)
	a.note("made at %s by oprc-pm %s", now.UTC().Format(time.RFC3339), cli.Version())
	return a
}

// note adds a line to the index.
func (a *debugArchive) note(format string, args ...any) {
	a.index.WriteString(cli.Message(strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")) + "\n")
}

func (a *debugArchive) write(name string, data []byte) {
	if a.err != nil {
		return
	}
	header := &tar.Header{Name: path.Join(a.root, name), Mode: 0o600, Size: int64(len(data)), ModTime: a.now, Format: tar.FormatPAX}
	if a.err = a.files.WriteHeader(header); a.err == nil {
		_, a.err = a.files.Write(data)
	}
}

// merge puts the report of a node into a folder of its own.
func (a *debugArchive) merge(node string, report []byte) error {
	files := tar.NewReader(bytes.NewReader(report))
	for {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read its report: %w", err)
		}
		data, err := io.ReadAll(files)
		if err != nil {
			return fmt.Errorf("read its report: %w", err)
		}
		a.write(path.Join("nodes", path.Base(node), path.Base(header.Name)), data)
	}
}

// close finishes the archive and returns its bytes.
func (a *debugArchive) close() ([]byte, error) {
	a.write("index.txt", []byte(a.index.String()))
	err := errors.Join(a.err, a.files.Close(), a.zip.Close())
	return a.data.Bytes(), err
}
