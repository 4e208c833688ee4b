package fsm

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// sender applies one request after the other, each in an entry of its own.
type sender struct {
	*testing.T
	tree    *memory.Tree
	machine *Machine
	index   uint64
}

func newSender(t *testing.T) *sender {
	t.Helper()
	return &sender{T: t, tree: memory.NewTree(), machine: newMachine()}
}

func (s *sender) send(req storage.Request) storage.Result {
	s.Helper()
	s.index++
	results, _, err := s.machine.Apply(s.tree, s.index, 1, []storage.Proposal{{Request: req, At: noon}})
	if err != nil {
		s.Fatal(err)
	}
	return results[0]
}

// TestRequestsAreNotedWithDeployments: a deployment records the last request that changed it,
// regardless of later records about the deployment and of the form of the request id.
func TestRequestsAreNotedWithDeployments(t *testing.T) {
	t.Parallel()
	s := newSender(t)
	s.send(storage.Request{Command: namedPackage(t, "app")})
	s.send(storage.Request{Command: clusterCommand(t, "east", model.ManagedByAPI)})
	expect := func(when string, generation uint64, want model.RequestNote) {
		t.Helper()
		document, err := s.tree.Get(storage.DeploymentKey("a"))
		if err != nil {
			t.Fatal(err)
		}
		d, err := model.ParseDeployment(document)
		if err != nil || d.Generation != generation || d.MadeBy() != want || strings.Count(string(document), requestMark) > 1 {
			t.Errorf("%s: generation %d made by %+v, want %d by %+v (%v)\n%s", when, d.Generation, d.MadeBy(), generation, want, err, document)
		}
	}
	odd := storage.From{RequestID: `}"\{,`, TraceParent: "00-1-2-01"}
	s.send(storage.Request{Command: deployCommand(t, "a", "app", "east"), From: odd})
	expect("made", 1, model.RequestNote{Generation: 1, ID: odd.RequestID, TraceParent: odd.TraceParent})
	s.send(storage.Request{Command: deployCommand(t, "a", "app", "west"), From: storage.From{RequestID: "two"}})
	expect("changed", 2, model.RequestNote{Generation: 2, ID: "two"})
	record := recordPut("a", 2, running("a", "east", "u1"))
	record.Observed = &model.DeploymentObserved{LastRequest: &model.RequestNote{Generation: 2, ID: "two"}, ObservedGeneration: 2}
	s.send(storage.Request{Command: record})
	expect("observed", 2, model.RequestNote{Generation: 2, ID: "two"})
	s.send(storage.Request{Command: deployCommand(t, "a", "app", "east")})
	expect("changed by a node", 3, model.RequestNote{})
	s.send(storage.Request{Command: storage.DeleteDeployment{Key: "a"}, From: storage.From{RequestID: "gone"}})
	expect("deleted", 4, model.RequestNote{Generation: 4, ID: "gone"})
}

// TestCommandsOfOutdatedRights are rejected, and may be sent again once they were decided anew.
func TestCommandsOfOutdatedRights(t *testing.T) {
	t.Parallel()
	s := newSender(t)
	s.send(storage.Request{Command: storage.PutAccess{Records: []storage.AccessRecord{{Key: "grants/g", Document: []byte(`{}`)}}}})
	seen := s.index
	s.send(storage.Request{Command: storage.DeleteAccess{Seen: seen, Keys: []string{"grants/g"}}})
	for _, tt := range []struct {
		index uint64
		want  model.Code
	}{{seen, model.CodeUnavailable}, {seen + 1, ""}, {seen, ""}} {
		// The last request repeats a completed one, and gets the usual answer.
		got := s.send(storage.Request{ID: "r", Command: namedPackage(t, "app"), From: storage.From{AccessIndex: tt.index}})
		if got.Code != tt.want {
			t.Errorf("allowed at index %d: got %+v, want %q", tt.index, got, tt.want)
		}
	}
}

// TestProposalsOfEntry: an entry's proposals are found as they were packed, with the trace contexts
// that they came with.
func TestProposalsOfEntry(t *testing.T) {
	t.Parallel()
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	var packed [][]byte
	for _, from := range []storage.From{{}, {RequestID: "r"}, {RequestID: "r", TraceParent: parent}, {TraceParent: parent}} {
		encoded, err := EncodeProposal(storage.Proposal{Request: storage.Request{Command: namedPackage(t, "app"), From: from}})
		if err != nil {
			t.Fatal(err)
		}
		if got := PeekTraceParent(encoded); got != from.TraceParent {
			t.Errorf("got trace context %q of %+v", got, from)
		}
		packed = append(packed, encoded)
	}
	entry := PackEntry(packed)
	if got := slices.Collect(EncodedProposals(entry)); !cmp.Equal(got, packed) {
		t.Errorf("got %q, want %q", got, packed)
	}
	for _, cut := range [][]byte{nil, entry[:1], entry[:len(entry)/2]} {
		if got := slices.Collect(EncodedProposals(cut)); len(got) >= len(packed) {
			t.Errorf("%d proposals are in a part of the entry", len(got))
		}
	}
}

// The wrapper that names a request leaves the command as it is.
func TestARequestWrapsItsCommand(t *testing.T) {
	t.Parallel()
	p := goldenProposals()["put_deployment_kept"]
	plain, err := EncodeProposal(p)
	if err != nil {
		t.Fatal(err)
	}
	p.From = storage.From{RequestID: "r"}
	wrapped, err := EncodeProposal(p)
	if err != nil || !bytes.HasSuffix(wrapped, plain) || PeekKind(wrapped) != byte(kindFrom) || PeekKey(wrapped) != PeekKey(plain) {
		t.Errorf("got %q (%v), want a wrapper around %q", wrapped, err, plain)
	}
	for _, bad := range []string{"a b", "ü", strings.Repeat("x", storage.MaxFrom+1)} {
		p.From.RequestID = bad
		if _, err := EncodeProposal(p); model.CodeOf(err) != model.CodeInvalid {
			t.Errorf("request id %.20q: got %v, want invalid", bad, err)
		}
	}
}

// TestSendersAreNoted: a changed object records its sender. A later change without a sender's name
// clears that record.
func TestSendersAreNoted(t *testing.T) {
	t.Parallel()
	s := newSender(t)
	ana := storage.From{RequestID: "r", By: model.ChangedBy{By: "token:k2x9a0bzq1m7", ByName: `ana "<\ü>"`}}
	local := storage.From{By: model.ChangedBy{By: "local:1000"}}
	state := func(status string) storage.Command {
		return storage.UpdateRuntimeState{Key: "s", Document: []byte(`"key":"s","status":"` + status + `"`)}
	}
	expect := func(when string, key []byte, want model.ChangedBy) {
		t.Helper()
		document, err := s.tree.Get(key)
		if err != nil {
			t.Fatal(err)
		}
		var got model.ChangedBy
		if err := json.Unmarshal(document, &got); err != nil || got != want || strings.Count(string(document), `"by":`) > 1 {
			t.Errorf("%s: %s is by %+v, want %+v (%v)\n%s", when, key, got, want, err, document)
		}
	}
	s.send(storage.Request{Command: namedPackage(t, "app"), From: ana})
	expect("made", storage.PackageKey("app"), ana.By)
	s.send(storage.Request{Command: clusterCommand(t, "east", model.ManagedByAPI), From: ana})
	expect("made", storage.ClusterKey("east"), ana.By)
	s.send(storage.Request{Command: state("up"), From: local})
	expect("made", storage.RuntimeStateKey("s"), local.By)
	s.send(storage.Request{Command: state("down")})
	expect("changed by nobody that is known", storage.RuntimeStateKey("s"), model.ChangedBy{})

	deployment := storage.DeploymentKey("a")
	s.send(storage.Request{Command: deployCommand(t, "a", "app", "east"), From: ana})
	expect("made", deployment, ana.By)
	record := recordPut("a", 1, running("a", "east", "u1"))
	record.Observed, record.ChangedBy = &model.DeploymentObserved{LastRequest: &model.RequestNote{Generation: 1, ID: "r"}, ObservedGeneration: 1}, ana.By
	s.send(storage.Request{Command: record})
	expect("observed", deployment, ana.By)
	if got := s.send(storage.Request{Command: record}); got.Outcome != storage.Unchanged {
		t.Errorf("the same observed again: got %+v, want no change", got)
	}
	s.send(storage.Request{Command: deployCommand(t, "a", "app", "west"), From: local})
	expect("changed", deployment, local.By)
	s.send(storage.Request{Command: deployCommand(t, "a", "app", "east")})
	expect("changed by a node", deployment, model.ChangedBy{})
	s.send(storage.Request{Command: storage.DeleteDeployment{Key: "a"}, From: ana})
	expect("deleted", deployment, ana.By)
}

// TestSendersTravelWithTheirCommands: commands carry their sender.
func TestSendersTravelWithTheirCommands(t *testing.T) {
	t.Parallel()
	p := goldenProposals()["from"]
	p.From.By = model.ChangedBy{By: "token:k2x9a0bzq1m7", ByName: "Ana Müller"}
	encoded, err := EncodeProposal(p)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeProposal(encoded); err != nil || got.From != p.From {
		t.Errorf("got %+v (%v), want %+v", got.From, err, p.From)
	}
	if PeekKind(encoded) != byte(kindFromSender) || PeekTraceParent(encoded) != p.From.TraceParent {
		t.Errorf("kind %d, trace %q", PeekKind(encoded), PeekTraceParent(encoded))
	}
	room := bytes.Index(encoded, []byte("Ana Müller")) + len("Ana Müller")
	encoded[room] = 1 // says something more, which is what follows
	if _, err := DecodeProposal(encoded); err == nil || !strings.Contains(err.Error(), "newer release") {
		t.Errorf("what a later release says is taken: %v", err)
	}
	for _, bad := range []string{"\xff", strings.Repeat("x", storage.MaxSender+1)} {
		p.From.By.ByName = bad
		if _, err := EncodeProposal(p); model.CodeOf(err) != model.CodeInvalid {
			t.Errorf("sender %.20q: got %v, want invalid", bad, err)
		}
	}
}
