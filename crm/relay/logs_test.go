package relay

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// kubelet serves the logs of pods as Kubernetes does: the newest lines in the order of writing, and
// of these the lines after a time. All pods have the same log.
type kubelet struct {
	crm.Client
	crm.Pods
	pods              []kube.LogSource
	current, previous []model.LogLine
}

func (k *kubelet) LogSources(context.Context, string, bool) ([]kube.LogSource, error) {
	return k.pods, nil
}

func (k *kubelet) Log(_ context.Context, r kube.LogRequest) ([]model.LogLine, bool, error) {
	lines := k.current
	if r.Previous {
		if lines = k.previous; lines == nil {
			return nil, false, &crm.CallError{Status: http.StatusUnprocessableEntity, Message: "previous terminated container not found"}
		}
	}
	lines = slices.Clone(lines[max(0, len(lines)-r.Tail):])
	return slices.DeleteFunc(lines, func(line model.LogLine) bool { return !line.Time.After(r.After) }), false, nil
}

var logStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// write logs lines, some milliseconds after logStart.
func (k *kubelet) write(millis int, texts ...string) {
	for _, text := range texts {
		k.current = append(k.current, model.LogLine{Time: logStart.Add(time.Duration(millis) * time.Millisecond), Pod: "p", Text: text})
	}
}

func (k *kubelet) restart() { k.previous, k.current, k.pods[0].Unhealthy = k.current, nil, true }

// follower follows the logs of one unit.
type follower struct {
	*kubelet
	t      *testing.T
	reader *Relay
	query  model.LogQuery
}

func newFollower(t *testing.T) *follower {
	k, w := &kubelet{pods: []kube.LogSource{{Pod: "p"}}}, newWorld()
	w.add("edge", k)
	return &follower{kubelet: k, t: t, reader: New(w, w, DefaultConfig())}
}

func (f *follower) next() model.Logs {
	f.t.Helper()
	logs, err := f.reader.Logs(f.t.Context(), []model.UnitStatus{{ID: "u", Cluster: "edge"}}, f.query)
	if err != nil {
		f.t.Fatal(err)
	}
	f.query.After = logs.Next
	return logs
}

// want reads once, and compares the lines. A note must contain note; "" allows none.
func (f *follower) want(lines, note string) {
	f.t.Helper()
	logs := f.next()
	var texts []string
	for _, line := range logs.Lines {
		texts = append(texts, line.Text)
	}
	notes := strings.Join(logs.Notes, "; ")
	if got := strings.Join(texts, " "); got != lines || !strings.Contains(notes, note) || (note == "") != (notes == "") {
		f.t.Errorf("got lines %q and notes %q, want %q and %q", got, notes, lines, note)
	}
}

// Fault: a follower lost lines whose time was not later than that of the last line, and the last
// lines of a container that was restarted. No note told it.
// Expected: it gets each line once, or a note about the gap.
func TestFollowerGetsEachLineOnce(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(f *follower){
		"equal and earlier times": func(f *follower) {
			f.write(1000, "same", "same")
			f.write(999, "earlier")
			f.want("earlier same same", "")
			f.write(999, "earlier", "earlier")
			f.want("earlier earlier", "")
		},
		"a restart": func(f *follower) {
			f.write(1100, "panic")
			f.restart()
			f.want("panic", "")
			f.want("", "")
			f.write(1200, "again")
			f.want("again", "")
		},
		"two restarts": func(f *follower) {
			f.restart()
			f.write(1200, "second")
			f.restart()
			f.write(1300, "third")
			f.want("second third", "may be missing")
		},
		"a crash whose successor has not started": func(f *follower) {
			f.restart()
			f.write(1200, "second")
			f.previous = f.current
			f.want("second", "may be missing")
		},
		"a rotated log": func(f *follower) {
			f.current = nil
			f.write(1200, "new")
			f.want("new", "may be missing")
		},
		"too many lines": func(f *follower) {
			many := slices.Repeat([]string{"x"}, model.MaxLogLines)
			f.write(1100, "lost")
			f.write(1200, many...)
			f.want(strings.Join(many, " "), "may be missing")
		},
		"a deleted pod": func(f *follower) {
			f.pods[0].Pod, f.current = "q", nil
			f.write(1200, "new")
			f.want("new", "deleted")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFollower(t)
			f.write(1000, "first")
			f.want("first", "")
			story(f)
			f.want("", "")
		})
	}
}

// The API refuses a query parameter of more than 2,048 bytes.
func TestLogCursorFitsIntoAQuery(t *testing.T) {
	t.Parallel()
	f := newFollower(t)
	f.write(0, "line")
	for round := range 5 {
		for i := range model.MaxLogPods {
			f.pods = slices.Insert(f.pods, 0, kube.LogSource{Pod: fmt.Sprint("p", round, "-", i)})
		}
		if got := len(f.next().Next); got > 2048 {
			t.Fatalf("the cursor has %d bytes", got)
		}
	}
}
