package objects

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// This file lists the versions of a publication, and returns to one.

func historyTable(history []model.PublicationVersion, now time.Time) cli.Table {
	t := cli.Table{Header: []string{"VERSION", "AGE", "BY", "OBJECTS", "NEW", "CHANGED", "DROPPED", "SELECTOR", "RETURNS TO"}}
	for _, v := range history {
		to := "-"
		if v.ReturnsTo != 0 {
			to = cli.UintText(v.ReturnsTo)
		}
		t.Rows = append(t.Rows, []string{
			cli.UintText(v.Version), cli.Age(now, &v.PublishedAt), cli.Cell(v.PublishedBy),
			fmt.Sprint(v.Objects), fmt.Sprint(v.New), fmt.Sprint(v.Changed), fmt.Sprint(v.Dropped), cli.Cell(v.Selector), to,
		})
	}
	return t
}

// returnsTo is 0 unless the version of a result is an undo.
func returnsTo(r *model.PublishResult) uint64 {
	if len(r.History) == 0 {
		return 0
	}
	return r.History[len(r.History)-1].ReturnsTo
}

// undoPublication lets a dry run choose the version, so that a repeated request goes no further back.
func (p commands) undoPublication(ctx context.Context, c *client.Client, o *publishing) error {
	version, warn := o.toVersion, p.warnOnce(o.key)
	send := func(dryRun bool) (model.PublishResult, error) {
		result, warnings, err := c.UndoPublication(ctx, o.key, o.name, version, o.asked(nil, dryRun))
		warn(warnings)
		return result, err
	}
	var result model.PublishResult
	err := p.Allowing(ctx, &o.allowed, func() (err error) {
		result, err = send(o.dryRun || version == 0)
		return err
	})
	if err == nil && version == 0 && !o.dryRun && !result.Unchanged {
		version = returnsTo(&result)
		result, err = send(false)
	}
	if err != nil {
		return fmt.Errorf("undo %s: %w", o.name, err)
	}
	p.PrintText(o.output, func() { p.Printf("%s", publishedText(o.key, &result, o.dryRun)) })
	if !result.Unchanged {
		p.Errorf("A job that publishes the same source brings the fault back, so correct that source first.\n")
	}
	return p.followVersion(ctx, c, o, result, func() model.PublishResult {
		again, _ := send(true)
		return again
	})
}
