package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// test is one installation.
type test struct {
	top    string
	image  string
	faults string
	// helm is the Helm program, and dir is a directory for its values.
	helm, dir string
	// backups is the address at which the nodes reach the backup store.
	backups string
	clients *client
}

const namespace = "oprc-pm"

// run runs a program in the test's namespace, and returns what it prints.
func run(ctx context.Context, input, program string, args ...string) (string, error) {
	command := exec.CommandContext(ctx, program, append([]string{"-n", namespace}, args...)...)
	var errOut bytes.Buffer
	command.Stdin, command.Stderr = strings.NewReader(input), &errOut
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", filepath.Base(program), strings.Join(args, " "), err, strings.TrimSpace(errOut.String()))
	}
	return string(out), nil
}

// output runs kubectl.
func (t *test) output(ctx context.Context, args ...string) (string, error) {
	return run(ctx, "", "kubectl", args...)
}

// inside runs an oprc-pm command in the first pod, as the node's owner.
func (t *test) inside(ctx context.Context, input string, args ...string) (string, error) {
	return run(ctx, input, "kubectl", append([]string{"exec", "-i", "oprc-pm-0", "--", "oprc-pm"}, args...)...)
}

func (t *test) kubectl(ctx context.Context, args ...string) error {
	_, err := t.output(ctx, args...)
	return err
}

func (t *test) fault(ctx context.Context, what, machine string) error {
	if out, err := exec.CommandContext(ctx, t.faults, what, machine).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s %s: %w: %s", t.faults, what, machine, err, out)
	}
	return nil
}

// health holds the fields that are read from `oprc-pm cluster health`.
type health struct {
	Healthy bool
	Voters  int
	Leader  string
	Servers []struct{ ID, Name string }
}

// health asks the first node that answers.
func (t *test) health(ctx context.Context) (h health, err error) {
	pods, err := t.output(ctx, "get", "pods", "-l", "app.kubernetes.io/component=node", "-o", "name")
	if err != nil {
		return h, err
	}
	failures := []error{errors.New("no node tells how the control plane is")}
	for _, pod := range strings.Fields(pods) {
		// An unhealthy control plane gives a nonzero exit code, but the output shows that too.
		out, err := t.output(ctx, "exec", pod, "--", "oprc-pm", "cluster", "health", "-o", "json", "--timeout", "3s")
		if err == nil {
			return h, json.Unmarshal([]byte(out), &h)
		}
		failures = append(failures, err)
	}
	return h, errors.Join(failures...)
}

// leader returns the name of the leader's pod.
func (t *test) leader(ctx context.Context) (string, error) {
	h, err := t.health(ctx)
	if err != nil {
		return "", err
	}
	for _, s := range h.Servers {
		if s.ID == h.Leader || s.Name == h.Leader {
			return s.Name, nil
		}
	}
	return "", errors.New("there is no leader")
}

// healthy waits until there are the given number of voters and nothing is wrong.
func (t *test) healthy(ctx context.Context, voters int) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		h, err := t.health(ctx)
		if err == nil && h.Healthy && h.Voters == voters && len(h.Servers) == voters {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("not healthy with %d voters: %+v", voters, h), err)
		case <-tick.C:
		}
	}
}
