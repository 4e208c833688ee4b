package objects

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) objectsListCommand() *cobra.Command {
	query := model.ObjectQuery{Limit: model.MaxObjectsPerRequest}
	var output string
	cmd := p.objectsFlags(&query.Cluster, &cobra.Command{
		Use:   "list DEPLOYMENT",
		Short: "List the objects of a deployment",
		Long: `List the objects of a deployment, in the order of collection, partition and id.
The table names the collection and the partition if the deployment has several, and
with -o wide. A data grid lists a large partition slowly; --prefix shortens the list.`,
		Example: `  oprc-pm objects list cart
  oprc-pm objects list cart --prefix user: -o json`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.listObjects(cmd.Context(), args[0], query, output)
		},
	})
	cmd.Flags().StringVar(&query.Prefix, "prefix", "", "list only the ids that begin with `TEXT`")
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) listObjects(ctx context.Context, key string, query model.ObjectQuery, output string) error {
	return p.WithClient(func(c *client.Client) error {
		if err := findServer(ctx, c, key); err != nil {
			return fmt.Errorf("list the objects of deployment/%s: %w", key, err)
		}
		list := &show.Listing{Env: p.Env, Kind: &show.Kind{Name: "objects"}, Output: output}
		for {
			page, err := c.ListObjects(ctx, key, query)
			if err != nil {
				return fmt.Errorf("list the objects of deployment/%s: %w", key, err)
			}
			raws, err := show.Documents(page.Objects)
			if err != nil {
				return err
			}
			list.Kind.Tabulate = show.Tabulate(objectColumns(page.Collections))
			if err := list.Add(raws); err != nil {
				return err
			}
			if query.Cursor = page.Cursor; query.Cursor == "" {
				list.End()
				return nil
			}
			// The next page may take long.
			if len(list.Held.Rows) > 0 {
				list.WriteRows()
			}
		}
	})
}

// objectColumns returns the columns for the objects in these collections.
func objectColumns(collections []model.ObjectCollection) []show.Column[model.ObjectSummary] {
	type object = model.ObjectSummary
	return []show.Column[object]{
		{Title: "ID", Value: func(o object, _ time.Time) string { return o.ID }},
		{Title: "COLLECTION", Wide: len(collections) < 2, Value: func(o object, _ time.Time) string { return o.Collection }},
		{Title: "PARTITION", Wide: !partitioned(collections), Value: func(o object, _ time.Time) string { return strconv.FormatUint(uint64(o.Partition), 10) }},
		{Title: "ENTRIES", Value: func(o object, _ time.Time) string { return strconv.FormatUint(o.Entries, 10) }},
		{Title: "VERSION", Value: func(o object, _ time.Time) string { return strconv.FormatUint(o.Version, 10) }},
	}
}

func partitioned(collections []model.ObjectCollection) bool {
	return slices.ContainsFunc(collections, func(c model.ObjectCollection) bool { return c.Partitions > 1 })
}

func (p commands) objectsGetCommand() *cobra.Command {
	var ref model.ObjectRef
	cmd := p.objectsFlags(&ref.Cluster, &cobra.Command{
		Use:   "get DEPLOYMENT ID",
		Short: "Print one object",
		Long: `Print one object with its entries and triggers. A pipe or file gets the exact line that
an export has for it, and a terminal gets it indented. objects import --help explains
the members. If no object has exactly this id, it is read in lower case.

Nothing derives the partition from the id. To find the partition and the collection of an
object, use objects list --prefix ID.`,
		Example: `  oprc-pm objects get cart ann
  oprc-pm objects get cart ann --partition 3 | oprc-pm objects import cart-test -f -`,
		Args: cli.UsageArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			ref.ID = args[1]
			if err := model.CheckExactID(ref.ID); err != nil {
				return cli.Usagef("%v", err)
			}
			return p.WithClient(func(c *client.Client) error { return p.getObject(cmd.Context(), c, args[0], ref) })
		},
	})
	cmd.Flags().StringVar(&ref.Collection, "collection", "", "`NAME` of the collection that holds the object (default the first)")
	cmd.Flags().Uint32Var(&ref.Partition, "partition", 0, "`NUMBER` of the partition that holds the object (default 0)")
	return cmd
}

func (p commands) getObject(ctx context.Context, c *client.Client, key string, ref model.ObjectRef) error {
	var line []byte
	err := findServer(ctx, c, key)
	if err == nil {
		line, err = c.ObjectLine(ctx, key, ref)
	}
	if err != nil {
		return fmt.Errorf("read from deployment/%s: %w", key, err)
	}
	if !p.WritesToDevice() {
		_, _ = p.Out.Write(line) // standardOutput records write errors
		return nil
	}
	var indented bytes.Buffer
	if err := json.Indent(&indented, bytes.TrimSpace(line), "", "  "); err != nil {
		return fmt.Errorf("decode object %s: %w", ref.ID, err)
	}
	p.Printf("%s\n", &indented)
	return nil
}
