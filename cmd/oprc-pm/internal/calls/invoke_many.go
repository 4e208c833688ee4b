package calls

import (
	"context"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// callsAtOnce is large, so that the clusters that hang use up their time together. It leaves other callers some of
// the 64 calls that a node allows a project.
const callsAtOnce = 56

// These statuses of a callLine mean that no method has answered.
const statusOffline, statusError model.CallStatus = "OFFLINE", "ERROR"

// callLine is what invoke prints for one of many clusters.
type callLine struct {
	Cluster string           `json:"cluster"`
	Status  model.CallStatus `json:"status"`
	// The payload is in the first of these three that can hold it.
	Answer json.RawMessage `json:"answer,omitempty"`
	Text   string          `json:"text,omitempty"`
	Base64 []byte          `json:"base64,omitempty"`
	Error  string          `json:"error,omitempty"`
}

// invokeMany calls a method once in each chosen cluster, and prints the answers as they arrive.
func (p commands) invokeMany(ctx context.Context, c *client.Client, key string, call model.Call, choice *many.Choice) error {
	g, err := choice.Of(ctx, p.Env, c, key)
	if err != nil {
		return err
	}
	for _, cluster := range g.Offline {
		if err := (callLine{Cluster: cluster, Status: statusOffline}).print(p.Env); err != nil {
			return err
		}
	}
	g.Each(ctx, callsAtOnce, func(env *cli.Env, cluster string) error {
		there := call
		there.Cluster = cluster
		result, err := cli.CallMethod(ctx, c, key, there)
		line := lineOf(cluster, result, err)
		if err := line.print(env); err != nil {
			return err
		}
		return cli.ExitIf(line.Status != model.CallOkay, cli.ExitFailure)
	})
	return g.Result(ctx)
}

func lineOf(cluster string, result model.CallResult, err error) callLine {
	line := callLine{Cluster: cluster, Status: result.Status}
	switch {
	case err != nil:
		line.Status, line.Error = statusError, err.Error()
	case result.Status != model.CallOkay:
		line.Error = cli.Shorten(result.Message(), failureColumns)
	case !utf8.Valid(result.Payload):
		line.Base64 = result.Payload
	case json.Valid(result.Payload):
		line.Answer = result.Payload
	default:
		line.Text = string(result.Payload)
	}
	return line
}

func (l callLine) print(env *cli.Env) error {
	text, err := json.Marshal(l)
	if err != nil {
		return fmt.Errorf("encode output: %w", err)
	}
	env.Printf("%s\n", text)
	return nil
}
