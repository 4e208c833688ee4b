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

// previewedClusters is how many clusters one request previews. It is small because a cluster's document may hold
// certificates, and the size of a request body is limited.
const previewedClusters = 50

// PreviewClusters does a dry run of storing the clusters, and calls visit with the effects for each. It changes
// nothing, but needs the permission to change clusters.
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
		document, err := ClusterBody(cluster)
		if err != nil {
			return err
		}
		documents[i] = document
	}
	response, err := c.Do(ctx, Request{
		Method: http.MethodPost, Path: APIPath("apply"), Query: url.Values{"dry_run": {"true"}}, onlyReads: true,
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
