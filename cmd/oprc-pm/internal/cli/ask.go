package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Grant is a grant as the server returns it.
type Grant struct {
	ID string `json:"id"`
	model.Grant
}

// Access sends a request to the access API. A request that may have created a token is not retried:
// that could leave a token whose secret nobody received.
func (p *Env) Access(ctx context.Context, method string, path []string, body, answer any) error {
	return p.Ask(ctx, method, client.Resource(append([]string{"access"}, path...)...), body, answer)
}

// Ask connects, sends one request with body as JSON, and decodes the response into answer. Either
// may be nil. A POST is never repeated.
func (p *Env) Ask(ctx context.Context, method, path string, body, answer any) error {
	return p.WithClient(func(c *client.Client) (err error) {
		request := client.Request{Method: method, Path: path, NotTwice: method == http.MethodPost}
		if body != nil {
			if request.Body, err = json.Marshal(body); err != nil {
				return fmt.Errorf("encode request: %w", err)
			}
		}
		response, err := c.Do(ctx, request)
		if err != nil || answer == nil {
			return err
		}
		for _, warning := range client.MetaOf(response.Header).Warnings {
			p.Errorf("warning: %s\n", Cell(warning))
		}
		if err := json.Unmarshal(response.Body, answer); err != nil {
			return fmt.Errorf("decode answer: %w", err)
		}
		return nil
	})
}
