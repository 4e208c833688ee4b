package show

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/jsonpath"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// versionsOf returns the package that the arguments of get name, if they ask for its versions. Versions are no kind
// like the others, because they are listed for one package, and can't be watched or deleted.
func versionsOf(args []string) (pkg string, isAsked bool, _ error) {
	if args[0] != "versions" && args[0] != "version" {
		return "", false, nil
	}
	if len(args) != 2 {
		return "", true, cli.Usagef("name one package: oprc-pm get versions PACKAGE")
	}
	return strings.TrimPrefix(args[1], "package/"), true, nil
}

func (p commands) getVersions(ctx context.Context, c *client.Client, pkg string, o getOptions) error {
	if o.watch || len(o.selectors) > 0 {
		return cli.Usagef("get versions takes no --watch or --selector")
	}
	query := url.Values{}
	if o.consistency != "" {
		query.Set("consistency", o.consistency)
	}
	versions, err := c.ListVersions(ctx, pkg, query)
	if err != nil {
		return fmt.Errorf("get versions: %w", err)
	}
	if o.limit > 0 {
		versions = versions[:min(len(versions), o.limit)]
	}
	if o.path != nil {
		return p.printPathOf(versions, o.path)
	}
	if o.output == jsonpath.OutputName {
		for _, v := range versions {
			p.Printf("version/%s@%s\n", pkg, v.Version)
		}
		return nil
	}
	return p.PrintReport(o.output, versions, func() {
		if len(versions) == 0 {
			p.Errorf("package/%s has no versions; apply --version stores one\n", pkg)
			return
		}
		table := versionTable(versions, p.Now())
		table.WriteWidths(p.Out, table.Widths(nil), !o.noHeaders)
	})
}

func (p commands) printPathOf(versions []model.VersionStatus, path *jsonpath.Printer) error {
	items := make([]json.RawMessage, len(versions))
	for i := range versions {
		items[i], _ = json.Marshal(versions[i]) // it has just been decoded
	}
	if err := path.Add(items); err != nil {
		return err
	}
	return path.Print(p.Env, false)
}

func versionTable(versions []model.VersionStatus, now time.Time) cli.Table {
	return cli.TableOf(versions, []string{"VERSION", "STORED", "BY", "PINNED BY", "RUNS IN", "NOTE"}, func(v model.VersionStatus) []string {
		var spans, notes []string
		for _, span := range v.RunsIn {
			spans = append(spans, spanText(span))
		}
		if v.Latest {
			notes = append(notes, model.Latest)
		}
		if len(v.RolledBackIn) > 0 {
			notes = append(notes, "rolled back in "+model.NameList(v.RolledBackIn))
		}
		cells := []string{v.Version, cli.Age(now, &v.CreatedAt), senderName(v.ChangedBy), model.NameList(v.PinnedBy), model.NameList(spans), strings.Join(notes, "; ")}
		for i := range cells {
			cells[i] = cli.Cell(cells[i])
		}
		return cells
	})
}

func spanText(span model.VersionSpan) string {
	text := fmt.Sprintf("%s %d/%d", span.Environment, span.Clusters, span.Total)
	switch span.Offline {
	case 0:
		return text
	case span.Clusters:
		return text + " (offline)"
	}
	return fmt.Sprintf("%s (%d offline)", text, span.Offline)
}
