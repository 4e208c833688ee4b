package show

import (
	"context"
	"net/url"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// WithReplicas returns the query that adds the replicas of functions to a deployment's tree.
func WithReplicas() url.Values { return url.Values{"replicas": {"true"}} }

// replicasTable lists the pods of each function. It is empty if no Kubernetes answers, or if
// the tree can't be read.
func (d *description) replicasTable(ctx context.Context, key string) cli.Table {
	root, err := client.Get[model.ResourceNode](ctx, d.c, client.APIPath(client.Deployments, key, "tree"), WithReplicas())
	if err != nil {
		return cli.Table{}
	}
	t := cli.Table{Header: []string{"CLUSTER", "UNIT", "FUNCTION", "READY"}}
	for _, cluster := range root.Children {
		for _, unit := range cluster.Children {
			for _, part := range unit.Children {
				if part.Replicas != nil {
					t.Rows = append(t.Rows, []string{cli.Cell(cluster.Name), cli.Cell(unit.Name), cli.Cell(part.Name), part.Replicas.String()})
				}
			}
		}
	}
	return t
}
