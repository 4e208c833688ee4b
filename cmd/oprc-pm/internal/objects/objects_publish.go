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

const publishHelp = `Give a named file of objects, such as a lookup table, to each site of a class on a volume.
The leader delivers it now, and again to a site that returns, is new, was restored, or has
another disk. The newest version wins. Without -f, the command shows which sites lack a
publication, and why.

--history lists the last ten versions. --undo publishes the objects of the one before again,
with null for each entry that was added to them since. Each further undo goes back one more.

The file is like that of objects import, without triggers, and has up to 64 MiB:
  {"id": "t-1001", "entries": {"price": 249}}

` + tableHelp + ` --columns takes only some columns, and can rename them.

` + encodingHelp + `

The command compares each entry with the former version, and refuses a file that looks wrong:
most numbers of an entry change threefold or become zero, a value has another type, a
required one is null, an entry or over a tenth of the objects are missing, ids lose their
leading zeros, or a new column or row may be misread. A terminal asks. A script stores
nothing, and exits with 2; the message prints the --allow that publishes the file anyway.
--max-change also refuses a single number that changes by too much.

A delivery writes only the entries in the file, and deletes nothing. It is not atomic, so
callers can see old and new values side by side. The nodes keep the file with the backups,
and so need backup.s3 or backup.directory.

Without -l or --all-clusters, a publication or an undo keeps the selector. That is refused
while the selector leaves out former sites, as during a trial at one site.

--wait does not wait for offline sites. It exits with 0 if all sites have the version, and
with 5 if only offline ones lack it.`

// publishing is one call of objects publish.
type publishing struct {
	key, name, output, idPattern      string
	files, selectors, columns, limits []string
	remove, dryRun, yes, strict       bool
	history, undo, allSites           bool
	toVersion                         uint64
	encoding                          fileEncoding
	allowed                           model.Allowed
	wait                              time.Duration
}

func (p commands) objectsPublishCommand() *cobra.Command {
	var o publishing
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "publish DEPLOYMENT [NAME [-f FILE | --history | --undo | --remove]]",
		Short: "Give a file of objects to every site, also to those that are offline now",
		Long:  publishHelp,
		Example: `  oprc-pm objects publish meter tariffs -f tariffs.csv --id 't-{code}' --wait
  oprc-pm objects publish meter tariffs -f export.csv --id 't-{code}' --columns 'price=Day rate' --max-change price=30%
  oprc-pm objects publish meter tariffs --undo --wait
  oprc-pm objects publish meter north -f north.jsonl -l region=north --dry-run
  oprc-pm objects publish meter                    # which sites lack what?
  oprc-pm objects publish meter tariffs --remove   # deletes no object`,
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
	cmd.Flags().BoolVar(&o.strict, "strict", false, "also refuse a selector that matches no site, or that begins to leave some out")
	cli.AllowFlag(cmd, &o.allowed)
	cmd.Flags().StringArrayVar(&o.limits, "max-change", nil, "refuse the file if a number exceeds a `LIMIT` such as price=30%; discount=any lets that entry's numbers leap; may be repeated")
	cmd.Flags().StringSliceVar(&o.columns, "columns", nil, "read the file as CSV, and take only these `COLUMNS`, as in name,ean:text,price=Regular price")
	cmd.Flags().BoolVar(&o.allSites, "all-clusters", false, "clear the selector, so that all sites get the file")
	cmd.Flags().BoolVar(&o.history, "history", false, "list the kept versions")
	cmd.Flags().BoolVar(&o.undo, "undo", false, "publish the objects of an earlier version again")
	cmd.Flags().Uint64Var(&o.toVersion, "to-version", 0, "`NUMBER` of the version for --undo (0: the one before)")
	idFlag(cmd, &o.idPattern)
	encodingFlag(cmd, &o.encoding)
	cli.WaitFlag(cmd, &o.wait, "wait until the sites that are online have the version; --wait=`DURATION` sets the limit")
	p.OutputFlag(cmd, &o.output)
	return cmd
}

func (o *publishing) check() error {
	hasFile, waits := len(o.files) > 0, o.wait != 0
	deeds := slices.DeleteFunc([]bool{hasFile, o.remove, o.history, o.undo}, func(is bool) bool { return !is })
	describesFile := o.strict || len(o.idPattern)+len(o.encoding.name)+len(o.columns)+len(o.limits) > 0
	describesVersion := o.dryRun || o.allSites || len(o.selectors)+len(o.allowed) > 0
	switch {
	case len(o.files) > 1:
		return cli.Usagef("-f is given %d times; join the files, or publish each under a name of its own", len(o.files))
	case o.name == "" && (len(deeds) > 0 || waits):
		return cli.Usagef("name the publication after the deployment, as in: oprc-pm objects publish %s NAME", shell.Quote(o.key))
	case len(deeds) > 1:
		return cli.Usagef("use only one of -f, --history, --undo and --remove")
	case waits && (o.remove || o.history || o.dryRun):
		return cli.Usagef("--wait goes with none of --remove, --history and --dry-run")
	case describesFile && !hasFile:
		return cli.Usagef("--strict, --max-change, --id, --encoding and --columns need -f FILE")
	case describesVersion && !hasFile && !o.undo:
		return cli.Usagef("--dry-run, --selector, --all-clusters and --allow need -f FILE or --undo")
	case o.toVersion != 0 && !o.undo:
		return cli.Usagef("--to-version needs --undo")
	case o.allSites && len(o.selectors) > 0:
		return cli.Usagef("use either --selector or --all-clusters")
	}
	return nil
}

func (o *publishing) asked(file []byte, dryRun bool) client.PublishRequest {
	return client.PublishRequest{File: file, Selector: strings.Join(o.selectors, ","), MaxChange: o.limits, Allow: o.allowed, AllSites: o.allSites, DryRun: dryRun}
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
	case o.history:
		return p.PrintReport(o.output, all[0].History, func() { historyTable(all[0].History, p.Now()).Write(p.Out) })
	case o.undo:
		return p.undoPublication(ctx, c, o)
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
	name := o.files[0]
	text, err := p.readPublished(name)
	if err != nil {
		return err
	}
	if name == "-" {
		name = "standard input"
	}
	file, err := p.publishedLines(name, text, o)
	if err != nil {
		return err
	}
	warn, hasNoted := p.warnOnce(o.key), false
	send := func(dryRun bool) (model.PublishResult, error) {
		result, warnings, err := c.PublishObjects(ctx, o.key, o.name, o.asked(file.Lines, dryRun))
		refused := mistakesOf(err)
		if len(refused) > 0 && len(file.Warnings) > 0 { // only a result tells which doubts are new
			again := o.asked(file.Lines, true)
			again.Allow = slices.Clone(again.Allow)
			for _, m := range refused {
				again.Allow = append(again.Allow, m.Reason())
			}
			result, warnings, err = c.PublishObjects(ctx, o.key, o.name, again)
		}
		if err != nil {
			return result, fmt.Errorf("publish %s: %w", o.files[0], err)
		}
		mistakes, notes := sortDoubts(file.Warnings, &result)
		if !hasNoted {
			hasNoted = true
			p.printNotes(name, doubtTexts(notes))
		}
		warn(append(warnings, result.Warnings...))
		if dryRun { // otherwise the file is stored, and its dry run has passed
			refused = append(refused, mistakes...)
		}
		if err := o.allowed.Refuse(model.CodeInvalid, refused...); err != nil {
			return result, fmt.Errorf("publish %s: %w", o.files[0], err)
		}
		return result, nil
	}
	result, err := p.previewAndSend(ctx, o, len(file.Warnings) > 0, send)
	if err != nil {
		return err
	}
	p.PrintText(o.output, func() { p.Printf("%s", publishedText(o.key, &result, o.dryRun)) })
	return p.followVersion(ctx, c, o, result, func() model.PublishResult {
		again, _, _ := c.PublishObjects(ctx, o.key, o.name, o.asked(file.Lines, true))
		return again
	})
}

// warnOnce returns a function that prints no warning twice, because a dry run may precede a request.
func (p commands) warnOnce(key string) func(warnings []string) {
	told := map[string]bool{}
	return func(warnings []string) {
		for _, warning := range warnings {
			if !told[warning] {
				told[warning] = true
				p.Warn("deployment/"+key, warning)
			}
		}
	}
}

// followVersion waits for the sites if that is wanted, and prints those that lack the version. repeat makes a dry run of it.
func (p commands) followVersion(ctx context.Context, c *client.Client, o *publishing, result model.PublishResult, repeat func() model.PublishResult) error {
	if o.wait == 0 {
		return p.PrintReport(o.output, result, func() { p.printDeliveries(withoutUnderway(result.PublicationStatus)) })
	}
	err := p.awaitDeliveries(ctx, c, o, &result.PublicationStatus)
	if len(result.Skipping) > 0 {
		if again := repeat(); again.Unchanged { // only this answer has the ids
			result.Skipping = again.Skipping
		}
	}
	return cmp.Or(p.PrintReport(o.output, result, func() { p.printDeliveries(result.PublicationStatus) }), err)
}

// previewAndSend sends a dry run first, if the command or a person must judge it. The node never sees a table, so its
// doubts are the command's to judge.
func (p commands) previewAndSend(ctx context.Context, o *publishing, hasDoubts bool, send func(dryRun bool) (model.PublishResult, error)) (result model.PublishResult, err error) {
	asks := !o.yes && p.IsInteractive()
	previews := asks || o.strict || hasDoubts
	err = p.Allowing(ctx, &o.allowed, func() (err error) {
		result, err = send(o.dryRun || previews)
		return err
	})
	switch {
	case err != nil:
		return result, err
	case o.strict && len(result.Warnings) > 0:
		return result, cli.Usagef("nothing was published, because of %s; correct the selector, or publish once without --strict", model.Counted(len(result.Warnings), "warning"))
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

// publishedLines returns the objects of a table or of a file of JSON, as JSON in UTF-8.
func (p commands) publishedLines(name string, text []byte, o *publishing) (sheet.Converted, error) {
	if len(o.columns) > 0 || isTable(name, o.idPattern, o.encoding.decoded(bytes.NewReader(text))) {
		return p.convertTable(name, text, sheet.Options{ID: o.idPattern, Columns: o.columns, Encoding: o.encoding.charset})
	}
	lines, err := io.ReadAll(o.encoding.decoded(bytes.NewReader(text)))
	if err != nil {
		return sheet.Converted{}, cli.Usagef("%s: %v", name, withEncodingAdvice(err))
	}
	return sheet.Converted{Lines: lines}, nil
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
	if to := returnsTo(r); to != 0 {
		verb = fmt.Sprintf("has the objects of version %d, and %s", to, verb)
	}
	text := fmt.Sprintf("deployment/%s: version %d of %s %s to %s: %s, %d new, %d changed\n",
		key, r.Version, cli.Cell(r.Name), verb, sites, model.Counted(r.Objects, "object"), r.New, r.Changed)
	for _, e := range r.Entries {
		text += fmt.Sprintf("  %s: %d new, %d changed, %d dropped, %d of another type; such as %s\n", cli.Cell(e.Name), e.New, e.Changed, e.Dropped, e.Retyped, cli.Cell(e.Example))
		if e.Rises.Count > 0 {
			text += fmt.Sprintf("    %d up, the most at %s\n", e.Rises.Count, cli.Cell(e.Rises.Largest))
		}
		if e.Falls.Count > 0 {
			text += fmt.Sprintf("    %d down, the most at %s\n", e.Falls.Count, cli.Cell(e.Falls.Largest))
		}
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
