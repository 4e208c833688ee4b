package show

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/storage"
)

// TestListsAreWrittenInParts compares with the whole written at once.
func TestListsAreWrittenInParts(t *testing.T) {
	t.Parallel()
	var all []json.RawMessage
	for i := range 7 {
		all = append(all, json.RawMessage(`{"name":"p`+strconv.Itoa(i)+`","metadata":{"tags":["<a>"]},"text":"a\nb"}`))
	}
	for _, output := range []string{cli.OutputJSON, cli.OutputYAML} {
		for _, count := range []int{0, 1, 7} {
			var want, got strings.Builder
			p := commands{&cli.Env{Out: &want, Err: &want, Now: time.Now}}
			if err := p.PrintStructured(output, append([]json.RawMessage{}, all[:count]...)); err != nil {
				t.Fatal(err)
			}
			p.Out = &got
			list := &Listing{Env: p.Env, Kind: Kinds[0], Output: output}
			for part := range slices.Chunk(all[:count], 3) {
				if err := list.Add(part); err != nil {
					t.Fatal(err)
				}
			}
			list.End()
			testtext.Equal(t, got.String(), want.String())
		}
	}
}

// Fault: A table on a terminal cuts long messages.
// Expected: It keeps a command whole.
func TestTerminalGetsWholeCommand(t *testing.T) {
	t.Parallel()
	device, err := os.Open(os.DevNull) // a character device, like a terminal
	if err != nil {
		t.Fatal(err)
	}
	defer device.Close()
	const lacksDB = "f: the Secret oaas.shop.db does not exist; to create it, run kubectl -n oaas create secret generic oaas.shop.db --from-literal=KEY=VALUE"
	units, err := KindByName("units")
	if err != nil {
		t.Fatal(err)
	}
	p := commands{&cli.Env{Out: device, Now: time.Now, Environ: []string{"TERM=xterm"}}}
	rows := []json.RawMessage{[]byte(`{"message":"` + lacksDB + `"}`), []byte(`{"message":"` + strings.Repeat("word ", 60) + `"}`)}
	got, err := p.tableFor(units, rows, cli.OutputTable)
	if err != nil {
		t.Fatal(err)
	}
	testtext.Contains(t, fmt.Sprint(got.Rows), lacksDB, "…")
}

func TestPipesGetWholeMessages(t *testing.T) {
	t.Parallel()
	events, err := KindByName("events")
	if err != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("word ", 60) + "end"
	got, err := (commands{&cli.Env{Out: io.Discard, Now: time.Now}}).tableFor(events, []json.RawMessage{[]byte(`{"message":"` + long + `"}`)}, cli.OutputTable)
	if err != nil {
		t.Fatal(err)
	}
	testtext.Contains(t, strings.Join(got.Rows[0], " "), long)
}

// Partial lists say in words what is missing.
func TestWarningsOfPartialLists(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	p := commands{&cli.Env{Err: &out}}
	p.warnFailed([]client.FailedCluster{{Name: "a", Class: "timeout"}, {Name: "b", Class: "truncated"}, {Name: "c", Class: "novel"}, {Name: "7 more"}})
	testtext.Equal(t, out.String(), `warning: cluster a did not answer (no answer in time); what it holds is missing here
warning: cluster b holds more than is listed here
warning: cluster c did not answer (novel); what it holds is missing here
warning: 7 more clusters did not answer; what they hold is missing here
`)
	// A member that is gone is known by its address only.
	testtext.Equal(t, memberColumns[0].Value(storage.Member{ClusterAddr: "10.0.0.2:7000"}, time.Time{}), "10.0.0.2:7000")
}
