package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// grant is a grant as the server returns it.
type grant struct {
	ID string `json:"id"`
	model.Grant
}

// access sends a request to the access API. A request that may have created a token is not retried:
// that could leave a token whose secret nobody received.
func (p *program) access(ctx context.Context, method string, path []string, body, answer any) error {
	return p.ask(ctx, method, client.Resource(append([]string{"access"}, path...)...), body, answer)
}

func (p *program) ask(ctx context.Context, method, path string, body, answer any) error {
	c, err := p.client()
	if err != nil {
		return err
	}
	defer c.Close()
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
		p.errorf("warning: %s\n", cell(warning))
	}
	if err := json.Unmarshal(response.Body, answer); err != nil {
		return fmt.Errorf("decode answer: %w", err)
	}
	return nil
}
