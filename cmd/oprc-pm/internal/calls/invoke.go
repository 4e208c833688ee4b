package calls

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// failureColumns limits the message of a method that failed. It leaves room for a stack trace.
const failureColumns = 16000

func (p commands) invokeCommand() *cobra.Command {
	var call model.Call
	var data string
	var choice many.Choice
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "invoke DEPLOYMENT METHOD",
		Short: "Call a method of a class, and print its answer",
		Long: `Call a method of a deployed class, and print the payload of its answer: unchanged
into a pipe or file, and with control characters escaped on a terminal. If the
method fails, its message goes to standard error, and the exit code is 1.

The object need not exist yet. Its id is turned into lower case, as the
platform's gateway does. --partition is the number in the gateway's path,
/api/class/COLLECTION/PARTITION/objects/ID. Nothing derives it from the id, so
the same id in another partition is another object. The call goes to the
deployment's first collection. describe deployment lists the methods.

A call is never repeated. If its answer is lost, the command exits with 5 and
says that the method may have run. The payload may have 1 MiB, and the method
has 30 s in addition to --timeout. Send regular traffic to the gateway.

You need the developer role in the deployment's project, and the control plane
needs access to Kubernetes (see clusters access).

With many clusters, the command prints one line of JSON for each, as its answer arrives:

  {"cluster":"edge-1","status":"OKAY","answer":{"total":42}}
  {"cluster":"edge-2","status":"OFFLINE"}

A payload that is not JSON is in "text" or "base64". A failure has its message in "error".

` + many.Help,
		Example: `  oprc-pm invoke counter increment --object c1 --data 5
  oprc-pm invoke thumbnails resize --data @photo.jpg > small.jpg
  echo '{"item": "tea"}' | oprc-pm invoke cart add --object ann --data @- --cluster edge
  oprc-pm invoke meter total --all-clusters`,
		Args:              cli.UsageArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: show.CompleteFirst(p.Env, 1, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			call.Method = args[1]
			if call.Object != "" {
				if call.Object, err = model.ObjectID(call.Object); err != nil {
					return cli.Usagef("--object: %v", err)
				}
			}
			if call.Payload, err = p.readPayload(data); err != nil {
				return cli.Usagef("--data: %v", err)
			}
			return p.WithClient(func(c *client.Client) error {
				if call.Cluster = choice.Cluster; choice.IsMany() {
					return p.invokeMany(cmd.Context(), c, args[0], call, &choice)
				}
				return p.invoke(cmd.Context(), c, args[0], call)
			})
		},
	})
	cmd.Flags().StringVar(&call.Object, "object", "", "`ID` of the object; a stateless method takes none")
	cmd.Flags().StringVar(&data, "data", "", "the payload: `TEXT`, @FILE, or @- for standard input; without one, a WebAssembly module gets null")
	cmd.Flags().StringVar(&choice.Cluster, "cluster", "", "`NAME` of the cluster, if the deployment runs in several")
	choice.Flags(cmd)
	cmd.Flags().Uint32Var(&call.Partition, "partition", 0, "`NUMBER` of the partition that holds the object (default 0)")
	return cmd
}

// readPayload returns the payload that the value of --data stands for.
func (p commands) readPayload(data string) ([]byte, error) {
	if data == "-" {
		return nil, errors.New("- would be sent as it is; @- reads standard input")
	}
	var from io.Reader = strings.NewReader(data)
	if path, named := strings.CutPrefix(data, "@"); path == "-" && named {
		from = p.In
	} else if named {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }() // the file is only read
		from = file
	}
	payload, err := io.ReadAll(io.LimitReader(from, model.MaxCallBytes+1))
	switch {
	case err != nil:
		return nil, err
	case len(payload) > model.MaxCallBytes:
		return nil, fmt.Errorf("the payload exceeds %d bytes; send larger ones to the platform's gateway", model.MaxCallBytes)
	case len(payload) == 0 && data != "":
		// The command before the pipe may have failed, and the method would run with its defaults.
		return nil, fmt.Errorf("%s is empty; to send no payload, leave --data out", data)
	}
	return payload, nil
}

func (p commands) invoke(ctx context.Context, c *client.Client, key string, call model.Call) error {
	result, err := cli.CallMethod(ctx, c, key, call)
	if err != nil {
		return fmt.Errorf("invoke %s of deployment/%s: %w", call.Method, key, err)
	}
	switch {
	case result.Status != model.CallOkay:
		// Standard output stays empty: a log that has both streams would show the message twice.
		text := strings.TrimSuffix(string(result.Status)+": "+cli.Shorten(result.Message(), failureColumns), ": ")
		return cli.ExitWith(cli.ExitFailure, fmt.Errorf("method %s of deployment/%s failed with %s", call.Method, key, text))
	case p.WritesToDevice():
		p.showPayload(result.Payload)
	default:
		_, _ = p.Out.Write(result.Payload) // standardOutput records write errors
	}
	return nil
}

// showPayload prints a payload for a terminal.
func (p commands) showPayload(payload []byte) {
	if !utf8.Valid(payload) {
		p.Errorf("note: the answer is %d bytes of binary data, which a terminal cannot show; add > FILE to keep an answer\n", len(payload))
	} else if len(payload) > 0 {
		p.Printf("%s\n", bytes.TrimSuffix(payload, []byte("\n")))
	}
}
