package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"sync"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// MembersNamed returns the nodes with the given name or id, or all nodes for "".
func MembersNamed(ctx context.Context, c *client.Client, node string) ([]storage.Member, error) {
	body, _, err := c.GetRaw(ctx, client.APIPath(client.Members), url.Values{})
	if err != nil {
		return nil, fmt.Errorf("list the nodes: %w", err)
	}
	var all, found []storage.Member
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, fmt.Errorf("decode the list of nodes: %w", err)
	}
	for _, m := range all {
		if node == "" || m.Name == node || m.ID == node {
			found = append(found, m)
		}
	}
	if len(found) == 0 {
		return nil, &exitError{ExitNotFound, fmt.Errorf("no node is called %s; see oprc-pm cluster members", node)}
	}
	return found, nil
}

// AskNodes sends one request per node, concurrently, and calls answered for each response as it
// arrives, one call at a time. request builds the request for a node id.
func (p *Env) AskNodes(ctx context.Context, c *client.Client, nodes []storage.Member, request func(id string) client.Request,
	answered func(m storage.Member, body []byte, err error),
) {
	var wg sync.WaitGroup
	var one sync.Mutex
	for _, m := range nodes {
		wg.Go(func() {
			response, err := p.askNode(ctx, c, m, request(m.ID))
			one.Lock()
			defer one.Unlock()
			if err != nil {
				answered(m, nil, err)
				return
			}
			answered(m, response.Body, nil)
		})
	}
	wg.Wait()
}

// askNode sends a request about a node to the configured server, which forwards it. If that server
// can't reach the other nodes, as with etcd storage, askNode calls the node directly.
func (p *Env) askNode(ctx context.Context, c *client.Client, m storage.Member, request client.Request) (*client.Response, error) {
	response, err := c.Do(ctx, request)
	if model.CodeOf(err) != model.CodeFailedPrecondition || m.HTTPAddr == "" {
		return response, err
	}
	there := *p
	there.Servers = []string{"http://" + m.HTTPAddr}
	direct, unusable := there.Client()
	if unusable != nil {
		return nil, err
	}
	defer direct.Close()
	if response, missed := direct.Do(ctx, request); missed == nil {
		return response, nil
	}
	return nil, err
}

// AboutNode is a request that names a node in its query.
func AboutNode(path, id string, query url.Values) client.Request {
	asked := url.Values{"node": {id}}
	maps.Copy(asked, query)
	return client.Request{Method: http.MethodGet, Path: path, Query: asked}
}
