package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/valyala/fasthttp"
)

// PlainName is the name of the subject that responds from memory.
const PlainName = "plain"

// ServePlain serves GET requests from a file of responses (as StartPlain writes it) until ctx is
// done. It shows the limit of HTTP on this host, because it does only the work of a fasthttp server
// plus one map lookup. It also keeps the documents of PUT requests in memory. It writes the ready
// file once it listens on addr. Both file names may be "".
func ServePlain(ctx context.Context, addr, answersFile, readyFile string) error {
	var answers []answer
	if answersFile != "" {
		var err error
		if answers, err = readAnswers(answersFile); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	server := &fasthttp.Server{
		Handler:               plainHandler(answers),
		NoDefaultServerHeader: true,
		NoDefaultContentType:  true,
		CloseOnShutdown:       true,
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	if readyFile != "" {
		if err := writeReadyFile(readyFile, ready{HTTPAddr: listener.Addr().String(), PID: os.Getpid()}); err != nil {
			return errors.Join(err, server.Shutdown(), <-served)
		}
	}
	select {
	case err = <-served:
		return fmt.Errorf("serve: %w", err)
	case <-ctx.Done():
	}
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	// Cut off clients that keep their connections open: they are only the load.
	if err := server.ShutdownWithContext(limit); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("shut down: %w", err)
	}
	return <-served
}

func writeAnswers(path string, answers []answer) error {
	data, err := json.Marshal(answers)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("write answers: %w", err)
	}
	return nil
}

func readAnswers(path string) ([]answer, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read answers: %w", err)
	}
	var answers []answer
	if err := json.Unmarshal(data, &answers); err != nil {
		return nil, fmt.Errorf("read answers %s: %w", path, err)
	}
	return answers, nil
}

// StartPlain starts a server for the responses of the workloads, if any. The server also stores PUT
// documents. dir is for its files. args select the executable's subcommand and come before the
// flags.
func StartPlain(ctx context.Context, executable string, args []string, env []string, dir string, workloads ...*Workload) (*Local, error) {
	var answers []answer
	for _, w := range workloads {
		if w.answers == nil {
			return nil, fmt.Errorf("start plain server: workload %s writes, and cannot be answered from memory", w.Name)
		}
		answers = append(answers, w.answers()...)
	}
	file, readyFile := filepath.Join(dir, "answers.json"), filepath.Join(dir, "plain-ready.json")
	if err := writeAnswers(file, answers); err != nil {
		return nil, err
	}
	args = append(args[:len(args):len(args)], "--listen", "127.0.0.1:0", "--answers", file, "--ready-file", readyFile)
	c, err := startChild(ctx, childConfig{
		name: PlainName, executable: executable, args: args, env: env, readyFile: readyFile, logFile: filepath.Join(dir, "plain.log"),
	})
	if err != nil {
		return nil, err
	}
	return &Local{nodes: []*child{c}}, nil
}
