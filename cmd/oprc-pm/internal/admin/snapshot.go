package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/node/statebackup"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/backup"
)

// restoreWait is how long a restore may take.
const restoreWait = 15 * time.Minute

func (p commands) snapshotCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "snapshot",
		Short: "Back up and restore the control plane",
		Example: `  oprc-pm cluster snapshot save monday.backup
  oprc-pm cluster snapshot restore monday.backup --force`,
	})
	cmd.AddCommand(p.snapshotSaveCommand(), p.snapshotRestoreCommand(), p.snapshotInspectCommand(),
		p.snapshotListCommand(), p.snapshotRunCommand())
	return cmd
}

func (p commands) snapshotSaveCommand() *cobra.Command {
	var stale bool
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "save [FILE]",
		Short: "Write a backup of the control plane to a file",
		Long: `Write a backup of the control plane to FILE, or to standard output for -. The default file
name contains the cluster, time and index. The backup is of one point in time, and the
control plane keeps serving while it is written. You can take it from any node, and
restore it with any storage driver.

FILE appears only once the backup is complete, synced and verified.

The WebAssembly modules that the state names go into the folder FILE.modules: keep the two
together. If no node has a module that a deployment needs, FILE is still written, and the
command exits with 1. A backup to standard output has no modules, and a warning says so.

A backup holds no objects of classes: objects export saves them.`,
		Example: `  oprc-pm cluster snapshot save
  oprc-pm cluster snapshot save /backup/pm.backup
  oprc-pm cluster snapshot save - > pm.backup`,
		Args: cli.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error { return p.snapshotSave(cmd.Context(), c, strings.Join(args, ""), stale) })
		},
	})
	cmd.Flags().BoolVar(&stale, "stale", false, "back up the state of the node that responds, even if it is behind; works without a leader")
	return cmd
}

func (p commands) snapshotSave(ctx context.Context, c *client.Client, file string, stale bool) error {
	query := url.Values{}
	if stale {
		query.Set("consistency", "stale")
	}
	response, err := c.Stream(ctx, client.Request{Method: http.MethodGet, Path: client.APIPath("cluster", "snapshot"), Query: query}, cli.SnapshotStall)
	if err != nil {
		return fmt.Errorf("save: %w", err)
	}
	defer func() { _ = response.Body.Close() }() // a close error loses nothing
	source := &cli.Meter{Reader: response.Body, Out: cli.Unescaping(p.Err), Now: p.Now}
	if file != "" && p.IsOutput(file) {
		_, named, err := copyBackup(p.Out, source)
		source.End()
		if err == nil {
			p.warnOfUnsavedModules(named.Referenced)
		}
		return err
	}
	if file == "" {
		file = "oprc-" + p.Now().UTC().Format("20060102T150405Z") + "-" + response.Header.Get("X-Oprc-Index") + ".backup"
	}
	var h backup.Header
	var named statebackup.Modules
	err = namedfile.Write(file, 0o600, func(w io.Writer) (err error) {
		h, named, err = copyBackup(w, source)
		return err
	})
	source.End()
	if err != nil {
		return fmt.Errorf("save: %w", err)
	}
	p.WarnOfSuffix(file)
	p.Printf("saved %s: index %d, %d keys, %d bytes, content %s\n", file, h.Index, h.Keys, source.N, h.ContentDigest)
	p.Printf("it holds no objects of classes: oprc-pm objects export saves them\n")
	if isRegular(file) {
		return p.saveModulesOf(ctx, c, file, named)
	}
	p.warnOfUnsavedModules(named.Referenced)
	return nil
}

// isRegular reports whether a path is a file in a directory, and no pipe, device or descriptor.
func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && !cli.IsDescriptor(path)
}

// copyBackup copies a backup and verifies every byte on the way. It also returns the modules that
// the backup names.
func copyBackup(w io.Writer, source io.Reader) (backup.Header, statebackup.Modules, error) {
	var writing error
	h, named, err := statebackup.Inspect(io.TeeReader(source, cli.WriterFunc(func(b []byte) (int, error) {
		n, err := w.Write(b)
		writing = errors.Join(writing, err)
		return n, err
	})))
	if writing != nil {
		return h, named, writing // not a fault of the backup
	}
	return h, named, err
}

func (p commands) snapshotRestoreCommand() *cobra.Command {
	var force, yes bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Replace the whole state with a backup",
		Long: `Atomically replace the state of the control plane with the backup in FILE: packages,
deployments, unit records, clusters, runtime states, revisions and events. The control
plane keeps its id.

The clusters may run something newer than the backup. A deployment with a rollout policy
or with objects then pauses with the warning ClustersDiffer, and none of its pods changes.
Apply your present files to end that, or run rollout resume to roll the backup's version
out. Other deployments go back to the backup at once. The units of deployments that the
backup lacks keep running, as orphans.

Modules come from the folder FILE.modules, or from the folder modules beside FILE, where
scheduled backups keep them. A warning names each one that is missing. If FILE is -, the
command reads a tar archive of the file and that folder from standard input. That is how
both get into a node's pod.

If the control plane already holds documents, you need --force. Their current state is
lost, so save it first. --yes skips the confirmation.

After a disaster, start the new nodes with empty data directories. Then restore with
--data-dir on the machine of one node, before you run access init: this restores tokens
and roles too. A control plane that already has tokens or roles keeps its own, so that no
revoked token becomes valid again.`,
		Example: `  oprc-pm cluster snapshot restore pm.backup --data-dir /var/lib/oprc-pm
  oprc-pm cluster snapshot restore pm.backup --force --yes
  tar -cf - pm.backup pm.backup.modules | kubectl exec -i oprc-pm-0 -- oprc-pm cluster snapshot restore -`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" {
				return p.restoreArchive(cmd.Context(), force, yes)
			}
			return p.snapshotRestore(cmd.Context(), args[0], args[0], force, yes)
		},
	}
	p.OwnerFlags(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "restore even if the control plane holds documents, which are then lost")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

// snapshotRestore restores the backup in a file. name is what the output calls it.
func (p commands) snapshotRestore(ctx context.Context, file, name string, force, yes bool) error {
	h, named, size, err := InspectFile(file)
	if err != nil {
		return err
	}
	return p.WithClient(func(c *client.Client) error {
		asks := force && !yes
		if asks {
			p.Errorf("This replaces all that the cluster at %s holds with the state of cluster %s at %s (index %d, %s).\n%s\nType yes to continue: ",
				strings.Join(c.Servers(), ", "), h.ClusterID, h.CreatedAt.Format(time.RFC3339), h.Index, documentsText(h.Documents), cli.WhereClustersDiffer)
			var answer string
			if _, err := fmt.Fscanln(p.In, &answer); err != nil || answer != "yes" {
				return cli.Usagef("nothing was restored")
			}
		}
		// The modules go first, so that restored units find them. A failure does not hold back the
		// documents.
		unrestored := p.restoreModulesOf(ctx, c, file, named.Referenced)
		ctx, cancel := context.WithTimeout(ctx, restoreWait)
		defer cancel()
		response, err := c.Upload(ctx, client.Request{
			Method: http.MethodPost, Path: client.APIPath("cluster", "snapshot"), Query: forceQuery(force),
		}, "application/vnd.oprc.backup", size, func() (io.ReadCloser, error) { return os.Open(file) })
		if model.CodeOf(err) == model.CodeConflict && !force {
			return fmt.Errorf("restore: %w (--force)", err)
		}
		if err != nil {
			return fmt.Errorf("restore: %w", err)
		}
		var done struct {
			Index   uint64 `json:"index"`
			Content string `json:"content_digest"`
		}
		if err := json.Unmarshal(response.Body, &done); err != nil {
			return fmt.Errorf("decode answer: %w", err)
		}
		p.Printf("restored %s: %s, now at index %d, content %s\n", name, documentsText(h.Documents), done.Index, done.Content)
		if !asks && h.Documents["deployment"] > 0 {
			p.Errorf("%s\n", cli.WhereClustersDiffer)
		}
		p.Warn(name, client.MetaOf(response.Header).Warnings...)
		if unrestored != nil {
			return fmt.Errorf("the documents are restored, but not every module: %w", unrestored)
		}
		return nil
	})
}

// InspectFile verifies a backup file from start to end. named lists the modules that it names.
func InspectFile(path string) (h backup.Header, named statebackup.Modules, size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return h, named, 0, cli.Usagef("%v", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return h, named, 0, err
	}
	if h, named, err = statebackup.Inspect(file); err != nil {
		return h, named, 0, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s: %w", path, err))
	}
	return h, named, info.Size(), nil
}

// documentsText formats the document counts as text.
func documentsText(documents map[string]uint64) string {
	var parts []string
	for _, kind := range []string{"package", "deployment", "unit", "cluster", "runtime_state"} {
		if n := documents[kind]; n > 0 {
			parts = append(parts, model.Counted(int(n), strings.ReplaceAll(kind, "_", " ")))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no documents")
}

func (p commands) snapshotInspectCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Verify a backup and show what is in it",
		Long: `Verify every byte of the backup in FILE and show what is in it. No server is needed.
The command exits with 2 if the file is damaged or is not a backup, and with 1 if a module
that a deployment needs is not beside it.`,
		Example: `  oprc-pm cluster snapshot inspect pm.backup
  oprc-pm cluster snapshot inspect pm.backup -o json`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error { return p.snapshotInspect(args[0], output) },
	}
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) snapshotInspect(file, output string) error {
	h, named, size, err := InspectFile(file)
	if err != nil {
		return err
	}
	var absent []string
	for _, id := range named.Referenced {
		if _, _, err := findModule(moduleFoldersOf(file), id); err != nil {
			p.Warn(file, fmt.Sprintf("module %s: %v", id, err))
			absent = append(absent, id)
		}
	}
	if output == cli.OutputJSON || output == cli.OutputYAML {
		return cmp.Or(p.PrintStructured(output, h), notWhole(file, named, absent))
	}
	row := func(name, value string) { p.Printf("%-10s %s\n", name, value) }
	row("Created", h.CreatedAt.Format(time.RFC3339))
	row("Cluster", h.ClusterID)
	row("Made by", fmt.Sprintf("%s, release %s, storage %s", h.Node, h.Release, h.Driver))
	row("Index", strconv.FormatUint(h.Index, 10))
	row("Term", fmt.Sprintf("%d, base %d", h.Term, h.TermBase))
	row("Digest", h.Digest)
	row("Content", h.ContentDigest)
	row("Size", fmt.Sprintf("%d bytes, %d keys of %d bytes", size, h.Keys, h.Bytes))
	row("Documents", documentsText(h.Documents))
	if all := len(named.Referenced); all > 0 {
		row("Modules", fmt.Sprintf("%d of %d beside the file", all-len(absent), all))
	}
	if err := notWhole(file, named, absent); err != nil {
		return err
	}
	if len(absent) > 0 {
		p.Printf("\nthe documents in %s are intact, but not all modules are beside it\n", file)
		return nil
	}
	p.Printf("\n%s is intact\n", file)
	return nil
}

func (p commands) snapshotListCommand() *cobra.Command {
	request := client.Request{Method: http.MethodGet, Path: client.APIPath("cluster", "snapshots")}
	return p.backupsCommand(request, &cobra.Command{
		Use:   "list",
		Short: "List the scheduled backups, the newest first",
		Long: `List the scheduled backups in the backup location of the node at --server
(backup.directory, backup.s3).`,
		Example: `  oprc-pm cluster snapshot list
  oprc-pm cluster snapshot list -o json`,
	})
}

func (p commands) snapshotRunCommand() *cobra.Command {
	request := client.Request{Method: http.MethodPost, Path: client.APIPath("cluster", "snapshots", "run"), ExtraTimeout: restoreWait, NoRetry: true}
	return p.backupsCommand(request, &cobra.Command{
		Use:   "run",
		Short: "Run the scheduled backup now",
		Long: `Make the node at --server run its scheduled backup now: write a backup to the backup
location, read it back, and remove old backups. This also begins the hourly backups, if
they wait because the newest backup there is of another control plane.`,
		Example: `  oprc-pm cluster snapshot run`,
	})
}

// backupsCommand fills in a command that sends a request, and prints the scheduled backups in its answer.
func (p commands) backupsCommand(request client.Request, cmd *cobra.Command) *cobra.Command {
	var output string
	cmd.Args = cli.UsageArgs(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return p.WithClient(func(c *client.Client) error {
			list, err := client.DoAndDecode[[]model.StoredBackup](cmd.Context(), c, request)
			if err != nil {
				return fmt.Errorf("snapshots: %w", err)
			}
			t := cli.TableOf(list, []string{"NAME", "INDEX", "SIZE", "AGE", "DESTINATION"}, func(b model.StoredBackup) []string {
				return []string{b.Name, cli.UintText(b.Index), strconv.FormatInt(b.Size, 10), cli.Age(p.Now(), &b.CreatedAt), b.Destination}
			})
			return p.PrintReport(output, list, func() { t.Write(p.Out) })
		})
	}
	p.OutputFlag(cmd, &output)
	return p.OwnerFlags(cmd)
}
