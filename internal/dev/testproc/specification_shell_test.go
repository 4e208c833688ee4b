package testproc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/itchyny/gojq"
	"go.yaml.in/yaml/v4"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// vocabulary makes the commands of the table short. People define it before they repeat one, and
// so does the test: what is printed is what ran.
const vocabulary = `send() { # METHOD PATH [JSON [FILTER]]
  curl -s -w ' %{http_code} %{header_json}' -X "$1" "$S/api/v1/$2" -H "$H" --json "$3" |
    jq -crs ".[-2] as \$status | .[-1] as \$headers | .[:-2][0] | ${4:-.}"
}
get() { send GET "$1" '' "$2"; } # PATH [FILTER]
`

// shell runs commands as people type them. It has curl, jq and yq in it, as far as they are used
// here, so that the machine needs none of them.
type shell struct {
	runner *interp.Runner
	screen screen
	client http.Client
	// own are the programs that it has in it.
	own map[string]func(ctx context.Context, args []string) error
}

// screen is where all output goes, also that of several programs at once.
type screen struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

// peek returns what take would return, and leaves it there.
func (s *screen) peek() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.TrimSpace(s.text.String())
}

// take returns what was printed since the last call.
func (s *screen) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.text.Reset()
	return strings.TrimSpace(s.text.String())
}

// newShell begins in dir, with the program in its PATH and no variables of whoever runs the tests.
func newShell(t *testing.T, dir string) *shell {
	t.Helper()
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	s := &shell{client: http.Client{Transport: transport, Timeout: minWaitTimeout}}
	s.own = map[string]func(context.Context, []string) error{"curl": s.curl, "jq": jq, "yq": jq}
	var err error
	s.runner, err = interp.New(
		interp.Dir(dir), interp.StdIO(nil, &s.screen, &s.screen),
		interp.Env(expand.ListEnviron("PATH="+filepath.Dir(Binary(t))+":"+os.Getenv("PATH"), "HOME="+dir, "TMPDIR="+os.TempDir())),
		interp.ExecHandlers(func(next interp.ExecHandlerFunc) interp.ExecHandlerFunc {
			return func(ctx context.Context, args []string) error {
				if run := s.own[args[0]]; run != nil {
					return run(ctx, args[1:])
				}
				return next(ctx, args)
			}
		}))
	if err != nil {
		t.Fatal(err)
	}
	if said, err := s.run(t.Context(), vocabulary); err != nil || said != "" {
		t.Fatalf("the vocabulary: %v: %s", err, said)
	}
	return s
}

// run returns a command's output. A failure shows only in that output.
func (s *shell) run(ctx context.Context, command string) (string, error) {
	file, err := syntax.NewParser().Parse(strings.NewReader(command), "")
	if err != nil {
		return "", err
	}
	err = s.runner.Run(ctx, file)
	var status interp.ExitStatus
	if errors.As(err, &status) {
		err = nil
	}
	return s.screen.take(), err
}

// complain ends a command as programs do that cannot go on.
func complain(ctx context.Context, name string, err error) error {
	_, _ = fmt.Fprintf(interp.HandlerCtx(ctx).Stderr, "%s: %v\n", name, err)
	return interp.ExitStatus(2)
}

// curl knows the options that the table and the manual use.
func (s *shell) curl(ctx context.Context, args []string) error {
	hc := interp.HandlerCtx(ctx)
	var method, url, after string
	var body io.Reader
	showsHead := false
	header := http.Header{}
	add := func(line string) {
		if name, value, found := strings.Cut(line, ":"); found {
			header.Add(name, strings.TrimSpace(value))
		}
	}
	for len(args) > 0 {
		option, value, more := args[0], "", 1
		if len(args) > 1 {
			value = args[1]
		}
		switch option {
		case "-s", "-N":
		case "-i":
			showsHead = true
		case "-d", "--data-binary":
			if file, named := strings.CutPrefix(value, "@"); named {
				text, err := os.ReadFile(filepath.Join(hc.Dir, file))
				if err != nil {
					return complain(ctx, "curl", err)
				}
				value = string(text)
			}
			body, more = strings.NewReader(value), 2
		case "-w":
			after, more = value, 2
		case "-X":
			method, more = value, 2
		case "-H":
			if file, named := strings.CutPrefix(value, "@"); named {
				text, err := os.ReadFile(filepath.Join(hc.Dir, file))
				if err != nil {
					return complain(ctx, "curl", err)
				}
				value = strings.TrimSpace(string(text))
			}
			add(value)
			more = 2
		case "--json":
			add("Content-Type: application/json")
			body, more = strings.NewReader(value), 2
		default:
			if strings.HasPrefix(option, "-") {
				return complain(ctx, "curl", fmt.Errorf("option %s is not known", option))
			}
			url = option
		}
		args = args[more:]
	}
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	if body != nil {
		method = cmp.Or(method, http.MethodPost)
		header.Set("Content-Type", cmp.Or(header.Get("Content-Type"), "application/x-www-form-urlencoded"))
	}
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return complain(ctx, "curl", err)
	}
	request.Header = header
	response, err := s.client.Do(request)
	if err != nil {
		return complain(ctx, "curl", err)
	}
	defer response.Body.Close()
	if showsHead {
		_, _ = fmt.Fprintln(hc.Stdout, response.Proto, response.Status)
		_ = response.Header.Write(hc.Stdout)
		_, _ = fmt.Fprintln(hc.Stdout)
	}
	if _, err := io.Copy(hc.Stdout, response.Body); err != nil {
		return complain(ctx, "curl", err)
	}
	headers := map[string][]string{}
	for name, values := range response.Header {
		headers[strings.ToLower(name)] = values
	}
	text, err := json.Marshal(headers)
	if err != nil {
		return complain(ctx, "curl", err)
	}
	after = strings.NewReplacer("%{http_code}", fmt.Sprint(response.StatusCode), "%{header_json}", string(text)).Replace(after)
	_, err = io.WriteString(hc.Stdout, after)
	return err
}

// jq has the options -c, -r, -s and -R, in one word, and then a filter. It reads YAML, too, so it
// is yq as well.
func jq(ctx context.Context, args []string) error {
	hc := interp.HandlerCtx(ctx)
	if len(args) != 2 || strings.Trim(args[0], "-crsR") != "" {
		return complain(ctx, "jq", fmt.Errorf("want options and a filter, got %q", args))
	}
	query, err := gojq.Parse(args[1])
	if err != nil {
		return complain(ctx, "jq", err)
	}
	text, err := io.ReadAll(hc.Stdin)
	if err != nil {
		return complain(ctx, "jq", err)
	}
	inputs := []any{string(text)}
	if !strings.Contains(args[0], "R") {
		if inputs, err = documentsOf(text); err != nil {
			return complain(ctx, "jq", err)
		}
		if strings.Contains(args[0], "s") {
			inputs = []any{inputs}
		}
	}
	for _, input := range inputs {
		results := query.RunWithContext(ctx, input)
		for result, more := results.Next(); more; result, more = results.Next() {
			if err, failed := result.(error); failed {
				return complain(ctx, "jq", err)
			}
			line, err := gojq.Marshal(result)
			if text, is := result.(string); is && strings.Contains(args[0], "r") {
				line = []byte(text)
			}
			if err != nil {
				return complain(ctx, "jq", err)
			}
			_, _ = fmt.Fprintf(hc.Stdout, "%s\n", line)
		}
	}
	return nil
}

// documentsOf reads JSON documents, one after the other, or YAML.
func documentsOf(text []byte) (documents []any, err error) {
	values := json.NewDecoder(bytes.NewReader(text))
	for {
		var value any
		switch err := values.Decode(&value); {
		case errors.Is(err, io.EOF):
			return documents, nil
		case err != nil:
			var value any
			if yaml.Unmarshal(text, &value) != nil {
				return nil, err
			}
			return []any{value}, nil
		}
		documents = append(documents, value)
	}
}
