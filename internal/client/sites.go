package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// JoinCluster registers a cluster if it is new, and issues the token with which its agent connects.
func (c *Client) JoinCluster(ctx context.Context, name string, asked model.JoinRequest, dryRun bool) (ticket model.JoinTicket, _ error) {
	body, err := json.Marshal(asked)
	if err != nil {
		return ticket, err
	}
	var listing time.Duration
	if asked.Replace {
		listing = model.MaxJoinListingTime
	}
	response, err := c.Do(ctx, Request{
		Method: http.MethodPost, Path: JoinPath("api", "v1", Clusters, name, "agent"), Query: url.Values{"dry_run": {strconv.FormatBool(dryRun)}}, Body: body,
		ExtraTimeout: listing,
		AtMostOnce:   !dryRun, // a late first attempt would replace the token of the second
	})
	if err != nil {
		return ticket, err
	}
	err = json.Unmarshal(response.Body, &ticket)
	return ticket, err
}

// RevokeAgent revokes the tokens of a cluster's agent.
func (c *Client) RevokeAgent(ctx context.Context, name string) error {
	_, err := c.Do(ctx, Request{Method: http.MethodDelete, Path: JoinPath("api", "v1", Clusters, name, "agent")})
	return err
}

// UpgradeAgent takes the next step of upgrading a site's agent to an image, and returns the state of the upgrade. If
// image is empty, the image in the nodes' setting agents.image is used.
func (c *Client) UpgradeAgent(ctx context.Context, name, image string, dryRun bool) (model.AgentUpgrade, error) {
	body, err := json.Marshal(model.AgentUpgradeRequest{Image: image})
	if err != nil {
		return model.AgentUpgrade{}, err
	}
	return DoAndDecode[model.AgentUpgrade](ctx, c, Request{
		Method: http.MethodPost, Path: APIPath(Clusters, name, "agent", "upgrade"), Query: url.Values{"dry_run": {strconv.FormatBool(dryRun)}}, Body: body,
	})
}
