package client

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// previewedClusters is how many clusters one request previews. A document may hold certificates, and a body is limited.
const previewedClusters = 50

// PreviewClusters calls visit with what it would cause to store each cluster. It changes nothing, but needs the right
// to change clusters.
func (c *Client) PreviewClusters(ctx context.Context, clusters []model.Cluster, visit func(name string, effects model.ClusterEffects)) error {
	for part := range slices.Chunk(clusters, previewedClusters) {
		if err := c.previewPart(ctx, part, visit); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) previewPart(ctx context.Context, clusters []model.Cluster, visit func(name string, effects model.ClusterEffects)) error {
	documents := make([][]byte, len(clusters))
	for i, cluster := range clusters {
		document, err := ClusterObject(cluster)
		if err != nil {
			return err
		}
		documents[i] = document
	}
	response, err := c.Do(ctx, Request{
		Method: http.MethodPost, Path: Resource("apply"), Query: url.Values{"dry_run": {"true"}}, onlyReads: true,
		Body: fmt.Appendf(nil, `{"clusters":[%s]}`, bytes.Join(documents, []byte(","))),
	})
	if err != nil {
		return err
	}
	var answer struct {
		Things []struct {
			Name    string               `json:"name"`
			Effects model.ClusterEffects `json:"effects"`
		} `json:"things"`
	}
	if err := response.Decode(&answer); err != nil {
		return err
	}
	for _, thing := range answer.Things {
		visit(thing.Name, thing.Effects)
	}
	return nil
}
