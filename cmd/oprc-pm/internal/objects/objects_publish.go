package objects

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/objects/sheet"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const publishHelp = `Give a named file of objects, such as a price list, to each site of a class on a volume.
The leader delivers it now, and again to a site that returns, is new, was restored, or has
another disk. The newest version wins. To go back, publish the former file, with null
for each entry that the wrong one has added. Without -f, the command shows which sites
lack a publication, and why.

The file is like that of objects import, without triggers, and has up to 64 MiB:
  {"id": "p-1001", "entries": {"price": 249}}

` + tableHelp + `

The command compares each entry with the former version, and warns if the file looks wrong:
a value has another type, a required one is null, an entry or over a tenth of the objects
are missing, the file is an export, or the selector matches no site. A terminal then asks,
and a script goes on. With --strict, it stores nothing, and exits with 2.

A delivery writes only the entries in the file, and deletes nothing. It is not atomic, so
callers can see old and new values side by side. The nodes keep the file with the backups,
and so need backup.s3 or backup.directory.

Without -l, a publication keeps the selector that it has. --wait does not wait for offline
sites. It exits with 0 if all sites have the version, and with 5 if only offline ones lack it.`

// publishing is one call of objects publish.
type publishing struct {
	key, name, output, idPattern string
	files, selectors             []string
	remove, dryRun, yes, strict  bool
	wait                         time.Duration
}

func (p commands) objectsPublishCommand() *cobra.Command {
	var o publishing
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "publish DEPLOYMENT [NAME [-f FILE | --remove]]",
		Short: "Give a file of objects to every site, also to those that are offline now",
		Long:  publishHelp,
		Example: `  oprc-pm objects publish till prices -f prices.csv --id 'p-{SKU}' --strict --wait
  oprc-pm objects publish till north-offers -f offers.jsonl -l region=north --dry-run
  oprc-pm objects publish till                   # which sites lack what?
  oprc-pm objects publish till prices --remove   # deletes no object`,
		Args:              cli.UsageArgs(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: show.CompleteFirst(p.Env, 1, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.key, o.name = args[0], strings.Join(args[1:], "")
			if err := o.check(); err != nil {
				return err
			}
			return p.WithClient(func(c *client.Client) error { return p.runPublish(cmd.Context(), c, &o) })
		},
	})
	cmd.Flags().StringArrayVarP(&o.files, "filename", "f", nil, "`FILE` to publish, or - for standard input")
	cmd.Flags().StringArrayVarP(&o.selectors, "selector", "l", nil, "only the sites whose labels fit a `SELECTOR`, now or later; if it is repeated, all must fit")
	cmd.Flags().BoolVar(&o.remove, "remove", false, "stop delivering; the objects stay at the sites")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "check the file, and only say what would change")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask on a terminal")
	cmd.Flags().BoolVar(&o.strict, "strict", false, "refuse a file that gets a warning")
	idFlag(cmd, &o.idPattern)
	cli.WaitFlag(cmd, &o.wait, "wait until the sites that are online have the version; --wait=`DURATION` sets the limit")
	p.OutputFlag(cmd, &o.output)
	return cmd
}

func (o *publishing) check() error {
	switch hasFile, waits := len(o.files) > 0, o.wait != 0; {
	case len(o.files) > 1:
		return cli.Usagef("-f is given %d times; join the files, or publish each under a name of its own", len(o.files))
	case o.name == "" && (hasFile || o.remove || waits):
		return cli.Usagef("name the publication after the deployment, as in: oprc-pm objects publish %s prices", shell.Quote(o.key))
	case o.remove && (hasFile || waits):
		return cli.Usagef("--remove goes with neither -f nor --wait")
	case !hasFile && (o.dryRun || o.strict || o.idPattern != "" || len(o.selectors) > 0):
		return cli.Usagef("--strict, --id, --dry-run and --selector need -f FILE")
	case o.dryRun && waits:
		return cli.Usagef("use either --dry-run or --wait")
	}
	return nil
}

func (p commands) runPublish(ctx context.Context, c *client.Client, o *publishing) error {
	// This also finds a server that answers, before a long upload.
	all, err := o.list(ctx, c)
	switch {
	case err != nil:
		return err
	case len(o.files) > 0:
		return p.publishFile(ctx, c, o)
	case o.name != "" && len(all) == 0:
		return o.notFound()
	case o.remove:
		removed, err := c.RemovePublication(ctx, o.key, o.name)
		if err != nil {
			return err
		}
		return p.PrintReport(o.output, removed, func() {
			p.Printf("deployment/%s: %s is no longer delivered; its objects stay at the sites\n", o.key, o.name)
			if removed.Selector != "" {
				p.Printf("  to publish it to the same sites again, add -l %s\n", shell.Quote(cli.Cell(removed.Selector)))
			}
		})
	case o.wait != 0:
		err = p.awaitDeliveries(ctx, c, o, &all[0])
	}
	return cmp.Or(p.PrintReport(o.output, all, func() {
		if len(all) == 0 {
			p.Errorf("deployment/%s has no publications\n", o.key)
			return
		}
		sitetext.Publications(all, p.Now()).Write(p.Out)
		p.printDeliveries(all...)
	}), err)
}

// list returns the named publication if it exists, or all if none is named.
func (o *publishing) list(ctx context.Context, c *client.Client) ([]model.PublicationStatus, error) {
	all, err := c.Publications(ctx, o.key)
	if client.NotFound(err) {
		if _, unknown := c.GetDeployment(ctx, o.key); unknown == nil {
			return nil, model.Errorf(model.CodeFailedPrecondition, "objects publish needs release 0.12 or a later one on every node; nothing was changed")
		}
	}
	return slices.DeleteFunc(all, func(p model.PublicationStatus) bool { return o.name != "" && p.Name != o.name }), err
}

func (o *publishing) notFound() error {
	return model.Errorf(model.CodeNotFound, "deployment/%s has no publication %q", o.key, o.name)
}

func (p commands) printDeliveries(all ...model.PublicationStatus) {
	if t := sitetext.Deliveries(all, math.MaxInt); len(t.Rows) > 0 {
		p.Printf("\n")
		t.Write(p.Out)
	}
}

func (p commands) publishFile(ctx context.Context, c *client.Client, o *publishing) error {
	text, err := p.readPublished(o.files[0])
	if err == nil && isTable(o.files[0], o.idPattern, bytes.NewReader(text)) {
		name := o.files[0]
		if name == "-" {
			name = "standard input"
		}
		text, err = p.convertTable(name, text, sheet.Options{ID: o.idPattern})
	}
	if err != nil {
		return err
	}
	told := map[string]bool{} // the file may be sent three times
	send := func(dryRun bool) (model.PublishResult, error) {
		result, warnings, err := c.PublishObjects(ctx, o.key, o.name, strings.Join(o.selectors, ","), text, dryRun)
		for _, warning := range append(warnings, result.Warnings...) {
			if !told[warning] {
				told[warning] = true
				p.Warn("deployment/"+o.key, warning)
			}
		}
		if err != nil {
			err = fmt.Errorf("publish %s: %w", o.files[0], err)
		}
		return result, err
	}
	result, err := p.previewAndSend(o, send)
	if err != nil {
		return err
	}
	p.PrintText(o.output, func() { p.Printf("%s", publishedText(o.key, &result, o.dryRun)) })
	if o.wait == 0 {
		return p.PrintReport(o.output, result, func() { p.printDeliveries(withoutUnderway(result.PublicationStatus)) })
	}
	if err = p.awaitDeliveries(ctx, c, o, &result.PublicationStatus); len(result.Skipping) > 0 {
		if again, _ := send(true); again.Unchanged { // only this answer has the ids
			result.Skipping = again.Skipping
		}
	}
	return cmp.Or(p.PrintReport(o.output, result, func() { p.printDeliveries(result.PublicationStatus) }), err)
}

// previewAndSend sends a dry run first, if --strict or a person must judge it.
func (p commands) previewAndSend(o *publishing, send func(dryRun bool) (model.PublishResult, error)) (model.PublishResult, error) {
	asks := !o.yes && p.IsInteractive()
	previews := asks || o.strict
	result, err := send(o.dryRun || previews)
	switch {
	case err != nil:
		return result, err
	case o.strict && result.Entries == nil:
		return result, model.Errorf(model.CodeFailedPrecondition, "--strict needs release 0.13 or a later one on the node; nothing was published")
	case o.strict && len(result.Warnings) > 0:
		return result, cli.Usagef("nothing was published, because of %s; correct the file, or publish it once without --strict", model.Counted(len(result.Warnings), "warning"))
	case o.dryRun, !previews, result.Unchanged:
		return result, nil
	case asks:
		p.Errorf("%s", publishedText(o.key, &result, true))
		if err := p.Confirm("nothing was published"); err != nil {
			return result, err
		}
	}
	return send(false)
}

func withoutUnderway(p model.PublicationStatus) model.PublicationStatus {
	p.Lacking = slices.DeleteFunc(p.Lacking, func(site model.LackingSite) bool { return site.Reason == model.DeliveryUnderway })
	return p
}

// readPublished returns the text of a file, which may be compressed. It reads no further than the limit.
func (p commands) readPublished(path string) (text []byte, err error) {
	source := p.In
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, cli.Usagef("%v", err)
		}
		defer func() { _ = file.Close() }() // only read
		source = file
	}
	if source, err = unpacking(source); err == nil {
		text, err = io.ReadAll(io.LimitReader(source, model.MaxPublicationBytes+1))
	}
	if len(text) > model.MaxPublicationBytes {
		err = model.ErrPublicationTooLarge
	}
	if err != nil {
		return nil, cli.Usagef("publish %s: %v", path, err)
	}
	return text, nil
}

func publishedText(key string, r *model.PublishResult, isPreview bool) string {
	sites, verb := model.Counted(r.Sites, "site"), "goes"
	if r.Selector != "" {
		sites += " with " + cli.Cell(r.Selector)
	}
	if r.Unchanged {
		return fmt.Sprintf("deployment/%s: version %d of %s is unchanged, and is at %d of %s\n", key, r.Version, cli.Cell(r.Name), r.Sites-len(r.Lacking), sites)
	}
	if isPreview {
		verb = "would go"
	}
	text := fmt.Sprintf("deployment/%s: version %d of %s %s to %s: %s, %d new, %d changed\n",
		key, r.Version, cli.Cell(r.Name), verb, sites, model.Counted(r.Objects, "object"), r.New, r.Changed)
	for _, e := range r.Entries {
		text += fmt.Sprintf("  %s: %d new, %d changed, %d dropped, %d of another type; such as %s\n", cli.Cell(e.Name), e.New, e.Changed, e.Dropped, e.Retyped, cli.Cell(e.Example))
	}
	if r.Dropped > 0 {
		text += fmt.Sprintf("  no longer in the file, and left as they are at the sites: %s\n", cli.Cell(sitetext.SomeIDs(r.DroppedIDs, r.Dropped)))
	}
	return text
}

// awaitDeliveries updates a status until no site is left that gets the version without help.
func (p commands) awaitDeliveries(ctx context.Context, c *client.Client, o *publishing, status *model.PublicationStatus) error {
	deadline, said := time.Now().Add(o.wait), ""
	for {
		count := map[model.DeliveryReason]int{}
		for _, site := range status.Lacking {
			count[site.Reason]++
		}
		text := fmt.Sprintf("deployment/%s: version %d of %s is at %d of %s", o.key, status.Version, o.name, status.Sites-len(status.Lacking), model.Counted(status.Sites, "site"))
		switch awaited := count[model.DeliveryUnderway] + count[model.DeliveryFailed] + count[model.DeliveryRestoring] + count[model.DeliveryNotRunning]; {
		case status.Sites == 0:
			return cli.ExitWith(cli.ExitFailure, fmt.Errorf("%s, because no site matches so far", text))
		case len(status.Lacking) == 0:
			p.Errorf("%s\n", text)
			return nil
		case len(status.Lacking) == count[model.DeliveryOffline]:
			return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("%s; the offline ones get it when they return", text))
		case awaited == 0, status.Lost && count[model.DeliveryFailed] > 0:
			return cli.ExitWith(cli.ExitFailure, fmt.Errorf("%s; some need your help", text))
		case time.Now().After(deadline):
			return cli.ExitWith(cli.ExitFailure, fmt.Errorf("%s after %s; the deliveries go on", text, o.wait))
		case text != said:
			said = text
			p.Errorf("%s\n", text)
		}
		wait.For(ctx, time.Second)
		now, err := o.list(ctx, c)
		if err != nil || len(now) == 0 {
			return cmp.Or(err, o.notFound())
		}
		if !now[0].PublishedAt.Equal(status.PublishedAt) {
			return model.Errorf(model.CodeConflict, "%s, and version %d has replaced it", text, now[0].Version)
		}
		*status = now[0]
		status.Unmatched = nil // those sites are not awaited
	}
}
