package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Grant is a grant as the server returns it.
type Grant struct {
	ID string `json:"id"`
	model.Grant
}

// Ask connects, sends one request with body as JSON, and decodes the response into answer. Either
// may be nil. A POST is never repeated, because that could leave a token whose secret nobody received.
func (p *Env) Ask(ctx context.Context, method, path string, body, answer any) error {
	return p.WithClient(func(c *client.Client) (err error) {
		request := client.Request{Method: method, Path: path, AtMostOnce: method == http.MethodPost}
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

// ListCommand fills in the subcommand list of a group. It prints the items that the server has at a path.
func ListCommand[T any](p *Env, cmd *cobra.Command, path string, header []string, row func(T) []string) *cobra.Command {
	var output string
	cmd.Args = UsageArgs(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var items []T
		if err := p.Ask(cmd.Context(), http.MethodGet, path, nil, &items); err != nil {
			return fmt.Errorf("%s list: %w", cmd.Parent().Name(), err)
		}
		return p.PrintReport(output, items, func() { TableOf(items, header, row).Write(p.Out) })
	}
	p.OutputFlag(cmd, &output)
	return p.OwnerFlags(cmd)
}

// CallMethod calls a method of a deployment once. A method that fails is no error here: its result says so.
func CallMethod(ctx context.Context, c *client.Client, key string, call model.Call) (model.CallResult, error) {
	response, err := c.Do(ctx, client.InvokeRequest(key, call))
	if err != nil {
		return model.CallResult{}, err
	}
	return response.CallResult()
}
