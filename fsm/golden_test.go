package fsm

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// The files in testdata pin every encoding that was ever shipped. -update writes missing files but
// never changes an existing one, because existing logs and snapshots use its encoding. A new
// encoding gets a new version and a new file, and the old file stays.
var updateGolden = flag.Bool("update", false, "write golden files that are missing")

// golden compares got with a file of hexadecimal lines.
func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name+".hex")
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) && *updateGolden {
		if err := os.WriteFile(path, hexLines(got), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	if err != nil {
		t.Fatalf("%v (write missing files with -update)", err)
	}
	if diff := cmp.Diff(string(text), string(hexLines(got))); diff != "" {
		t.Errorf("%s: the encoding changed, which no log in the field survives (-want +got):\n%s", path, diff)
	}
}

// hexLines is a dump that can be read in a diff and read back.
func hexLines(b []byte) []byte {
	var out bytes.Buffer
	for len(b) > 0 {
		n := min(32, len(b))
		printable := bytes.Map(func(r rune) rune {
			if r < ' ' || r > '~' {
				return '.'
			}
			return r
		}, b[:n])
		fmt.Fprintf(&out, "%-64x  %s\n", b[:n], printable)
		b = b[n:]
	}
	return out.Bytes()
}

func readGolden(t testing.TB, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var out []byte
	for line := range strings.Lines(string(text)) {
		digits, _, _ := strings.Cut(line, " ")
		b, err := hex.DecodeString(digits)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		out = append(out, b...)
	}
	return out
}

// goldenProposals has every kind of command, with every field set. It uses
// literal bytes, so that a change of the documents' own encoding is no change
// here.
func goldenProposals() map[string]storage.Proposal {
	at := time.Date(2026, 1, 2, 3, 4, 5, 6789, time.UTC)
	propose := func(c storage.Command) storage.Proposal {
		return storage.Proposal{Request: storage.Request{Command: c, ID: "request-1", LeaderTerm: 300}, At: at}
	}
	from := propose(storage.DeleteDeployment{Key: "shop-eu", IfMatch: 8})
	from.From = storage.From{RequestID: "req-7", TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", AccessIndex: 300}
	sender := from
	sender.From.By = model.ChangedBy{By: "token:k2x9a0bzq1m7", ByName: "Ana Müller"}
	limited := sender
	limited.From.Projects = "shop,web"
	releaser := limited
	releaser.From.Releases, releaser.From.Promotion = "shop", "promoted from staging"
	return map[string]storage.Proposal{
		"from_releaser":               releaser,
		"put_version":                 propose(storage.PutVersion{Package: "shop", Version: "1.4.0", Digest: "9f86", Document: []byte(`"name":"shop"`), Imported: true}),
		"from":                        from,
		"from_sender":                 sender,
		"from_projects":               limited,
		"barrier":                     propose(storage.Barrier{}),
		"keep_older_events":           propose(storage.KeepOlderEvents{}),
		"commit_older_events_restore": propose(storage.CommitRestore{ID: "r", Parts: 1, Format: storage.OlderEventsFormat}),
		"commit_publications_restore": propose(storage.CommitRestore{ID: "r", Parts: 1, Format: storage.PublicationsFormat}),
		"commit_defaults_restore":     propose(storage.CommitRestore{ID: "r", Parts: 1, Format: storage.DefaultsFormat}),
		"put_publications":            propose(storage.PutPublications{Deployment: "till", Before: []byte(`{"stamp":1}`), Document: []byte(`{"stamp":2}`)}),
		"raise_format":                propose(storage.RaiseFormat{}),
		"mint_cluster_id":             propose(storage.MintClusterID{ClusterID: "5f2b"}),
		"put_package": propose(storage.PutPackage{
			Name: "shop", Mode: storage.Update, IfMatch: 1000, Document: []byte(`"name":"shop"`),
			Tags: []string{"a", "b"}, Dependencies: []string{"base"}, Classes: []string{"cart", "user"},
		}),
		"delete_package": propose(storage.DeletePackage{Name: "shop", IfMatch: 7, Cascade: true}),
		"put_deployment": propose(storage.PutDeployment{
			Key: "shop-eu", Mode: storage.Create, IfMatch: 9, Document: []byte(`"key":"shop-eu"`),
			Package: "shop", Class: "cart", Environments: []string{"east", "west"},
		}),
		"put_deployment_kept": propose(storage.PutDeployment{
			Key: "shop-eu", Mode: storage.Create, IfMatch: 9, Document: []byte(`"key":"shop-eu"`),
			Package: "shop", Class: "cart", Environments: []string{"east", "west"}, KeepOwner: true,
		}),
		"together": propose(storage.Together{Commands: []storage.Command{
			storage.PutPackage{Name: "shop", IfMatch: 1000, Document: []byte(`"name":"shop"`), Classes: []string{"basket"}},
			storage.PutPackage{Name: "base", Document: []byte(`"name":"base"`), Tags: []string{"a"}, Force: true},
			storage.PutDeployment{Key: "shop-eu", Document: []byte(`"key":"shop-eu"`), Package: "shop", Class: "basket", KeepOwner: true},
			storage.PutDeployment{Key: "shop-us", Document: []byte(`"key":"shop-us"`), Package: "shop", Class: "basket", Environments: []string{"east"}},
		}}),
		"delete_deployment": propose(storage.DeleteDeployment{Key: "shop-eu", IfMatch: 8}),
		"record_unit_status": propose(storage.RecordUnitStatus{
			Deployment: "shop-eu", Generation: 2, Forget: true,
			Put: []model.UnitStatus{{
				ID: "u1", DeploymentKey: "shop-eu", Cluster: "east", Generation: 2, Phase: model.UnitRunning, LastTransitionTime: at,
				UnitCall: model.UnitCall{CRMID: "c", Message: "m", LastError: "e", Attempts: 3},
			}},
			Remove:   []storage.UnitRef{{Cluster: "west", Unit: "u0"}},
			Observed: &model.DeploymentObserved{ObservedGeneration: 2, Condition: model.DeploymentRunning},
		}),
		"put_script": propose(storage.PutScript{Package: "p", Class: "C", Document: []byte(`"package_name":"p"`)}),
		"put_site":   propose(storage.PutSite{Cluster: "edge", Before: []byte(`{}`), Document: []byte(`{"token":"a"}`)}),
		"put_object_restore": propose(storage.PutObjectRestore{
			Deployment: "cart", Cluster: "edge", Before: []byte(`{}`), Document: []byte(`{"id":"r"}`),
			Events: []storage.EncodedEvent{{Kind: "deployment", Name: "cart", Members: []byte(`"reason":"R"`)}},
		}),
		"commit_sites_restore":  propose(storage.CommitRestore{ID: "r", Parts: 1, Format: storage.SitesFormat}),
		"commit_pinned_restore": propose(storage.CommitRestore{ID: "r", Parts: 1, Format: storage.PinnedClassFormat}),
		"update_runtime_state":  propose(storage.UpdateRuntimeState{Key: "s", IfMatch: 6, Document: []byte(`"key":"s"`)}),
		"put_package_forced": propose(storage.PutPackage{
			Name: "shop", Mode: storage.Update, IfMatch: 1000, Document: []byte(`"name":"shop"`),
			Tags: []string{"a", "b"}, Dependencies: []string{"base"}, Classes: []string{"cart"}, Force: true,
		}),
		"record_deployment": propose(goldenRecord(at)),
		"record_created":    propose(goldenRecordCreated(at)),
		"record_drops":      propose(goldenRecordDrops(at)),
		"record_group": propose(storage.RecordGroup{Members: []storage.RecordUnitStatus{
			goldenRecordDrops(at), {Deployment: "stock", Generation: 7, Created: at},
		}}),
		"take_over": propose(storage.TakeOver{
			Deployment: storage.PutDeployment{
				Key: "shop-eu", Document: []byte(`"key":"shop-eu"`), Package: "shop", Class: "cart", Environments: []string{"east", "west"},
			},
			Units: storage.RecordUnitStatus{
				Deployment: "shop-eu", Generation: 1,
				Put: []model.UnitStatus{{
					ID: "cart-1a2b3c4d", DeploymentKey: "shop-eu", Cluster: "east", Generation: 1, Phase: model.UnitRunning, LastTransitionTime: at, Adoption: model.AdoptionOpen,
					UnitCall: model.UnitCall{CRMID: "cart-1a2b3c4d", Message: model.AdoptedMessage},
				}},
				Remove:   []storage.UnitRef{{Cluster: "west", Unit: "u0"}},
				Observed: &model.DeploymentObserved{Condition: model.DeploymentRunning, PlacedOn: []model.PlacedCluster{{Cluster: "east", NodeIDs: []uint64{91}}}},
				Events:   []model.Event{goldenEvent(at)},
			},
		}),
		"put_cluster": propose(storage.PutCluster{
			Name: "east", Mode: storage.Update, IfMatch: 11, Document: []byte(`"name":"east"`), ManagedBy: model.ManagedByConfig,
		}),
		"delete_cluster": propose(storage.DeleteCluster{Name: "east", IfMatch: 12, Force: true}),
		"record_cluster_health": propose(storage.RecordClusterHealth{
			Clusters: []storage.NamedHealth{{Name: "east", Health: goldenHealth(at)}}, Events: []model.Event{goldenEvent(at)},
		}),
		"record_events": propose(storage.RecordEvents{Events: []model.Event{goldenEvent(at), {At: at, Kind: "package", Name: "shop"}}}),
		"stage_restore": propose(storage.StageRestore{ID: "restore-1", Part: 300, Data: []byte("OPRCBKUP")}),
		"abort_restore": propose(storage.AbortRestore{ID: "restore-1"}),
		"put_access": propose(storage.PutAccess{Seen: 300, Records: []storage.AccessRecord{
			{Key: "grants/g", Document: []byte(`{"role":"admin"}`)}, {Key: "tokens/t", Document: []byte(`{"id":"t"}`)},
		}}),
		"record_runtimes": propose(storage.RecordRuntimeStates{
			Put:    []storage.RuntimeReport{{Key: "cart-1", Cluster: "east", Deployment: "shop-eu", Document: []byte(`"key":"cart-1"`)}},
			Remove: []string{"cart-2"},
		}),
		"move_packages":     propose(storage.MovePackages{Names: []string{"base", "shop"}, Project: "web"}),
		"record_sent":       propose(storage.RecordSent{Webhooks: []storage.Sent{{Webhook: "chat", Sequence: 7}, {Webhook: "pager", Sequence: 300}}}),
		"record_audit_hash": propose(storage.RecordAuditHash{Node: "pm-0", Sequence: 300, Hash: "41d0"}),
		"delete_access":     propose(storage.DeleteAccess{Seen: 301, Keys: []string{"grants/g", "tokens/t"}}),
		"commit_newer_restore": propose(storage.CommitRestore{
			ID: "restore-1", Parts: 301, Sha256: [32]byte{0: 1, 31: 2}, Force: true, MinIndex: 1000, Format: 3, Access: true,
		}),
		"commit_projects_restore": propose(storage.CommitRestore{
			ID: "restore-1", Parts: 301, Sha256: [32]byte{0: 1, 31: 2}, Force: true, MinIndex: 1000, Format: 4, Access: true,
		}),
		"commit_restore": propose(storage.CommitRestore{
			ID: "restore-1", Parts: 301, Sha256: [32]byte{0: 1, 31: 2}, Force: true, MinIndex: 1000,
		}),
	}
}

func goldenRecordDrops(at time.Time) storage.RecordUnitStatus {
	c := goldenRecordCreated(at)
	c.DropRevisions = []uint64{3, 300}
	return c
}

func goldenRecordCreated(at time.Time) storage.RecordUnitStatus {
	c := goldenRecord(at)
	c.Created = at.Add(-time.Hour)
	return c
}

func goldenRecord(at time.Time) storage.RecordUnitStatus {
	return storage.RecordUnitStatus{
		Deployment: "shop-eu", Generation: 2,
		Put: []model.UnitStatus{{
			ID: "u1", DeploymentKey: "shop-eu", Cluster: "east", Generation: 2, Phase: model.UnitPending, LastTransitionTime: at, Revision: 4,
			UnitCall: model.UnitCall{LastError: "refused", Attempts: 3, NextRetryAt: &at},
		}},
		Remove: []storage.UnitRef{{Cluster: "west", Unit: "u0"}},
		Observed: &model.DeploymentObserved{
			ObservedGeneration: 2, Revision: 4,
			RolloutStatus:   &model.RolloutStatus{Phase: model.RolloutProgressing, Generation: 2, Revision: 4, Updated: 1, Total: 2, Message: "m", Since: at},
			PlacedOn:        []model.PlacedCluster{{Cluster: "east", NodeIDs: []uint64{7}, For: "north"}},
			AvoidedClusters: []model.AvoidedCluster{{Cluster: "north", Reason: model.AvoidFailover, Message: "m", Since: at}},
		},
		Revision: &model.Revision{
			Revision: 4, DeploymentKey: "shop-eu", Generation: 2, PackageResourceVersion: 5, Template: "t", CreatedAt: at, GoodSince: &at,
			Cause: "rollback", Deployment: model.Deployment{Key: "shop-eu", PackageName: "shop", ClassKey: "cart"},
		},
		KeepRevisionsFrom: 3,
		Events:            []model.Event{goldenEvent(at)},
	}
}

func goldenEvent(at time.Time) model.Event {
	return model.Event{
		At: at, Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: "shop-eu", Reason: "Moved", Message: "m",
		Cluster: "east", Unit: "u1",
	}
}

func goldenHealth(at time.Time) model.ClusterHealth {
	version, nodes, share := "1.2", uint32(3), 0.5
	return model.ClusterHealth{
		ClusterName: "east", Status: model.ClusterDegraded, CRMVersion: &version, LastSeen: at, NodeCount: &nodes, ReadyNodes: &nodes,
		Availability: &share, Reason: "ProbeFailed", Message: "m", Since: &at, Circuit: model.CircuitClosed,
		Load: &model.ClusterLoad{Units: &nodes, Capacity: &nodes, CPU: &share, Memory: &share},
	}
}

func goldenResult() storage.Result {
	return storage.Result{
		Index: 300, Outcome: storage.Updated, ResourceVersion: 299, Generation: 2, Code: model.CodeConflict, Message: "taken",
		Problems: []model.Problem{{Path: "name", Message: "taken"}}, Duplicate: true,
	}
}

// withReleasedUnits encodes a command, and gives its units' members the order that they have in the golden files. A unit's
// document is opaque to the codec, and replicas store it as it is, so that order is no part of the encoding.
func withReleasedUnits(t *testing.T, command storage.Command) storage.Command {
	t.Helper()
	command, err := storage.Encode(command)
	if err != nil {
		t.Fatal(err)
	}
	var units []storage.EncodedUnit
	switch c := command.(type) {
	case storage.EncodedRecord:
		units = c.Put
	case storage.EncodedGroup:
		units = c.Members[0].Put
	case storage.EncodedTakeOver:
		units = c.Units.Put
	}
	order := strings.Fields("id deployment_key cluster generation phase crm_id message last_error attempts last_transition_time next_retry_at revision adoption")
	for i := range units {
		var values map[string]json.RawMessage
		if err := json.Unmarshal(units[i].Document, &values); err != nil {
			t.Fatal(err)
		}
		var members []string
		for _, name := range slices.SortedFunc(maps.Keys(values), func(a, b string) int { return slices.Index(order, a) - slices.Index(order, b) }) {
			members = append(members, fmt.Sprintf("%q:%s", name, values[name]))
		}
		units[i].Document = []byte("{" + strings.Join(members, ",") + "}")
	}
	return command
}

func TestGoldenProposals(t *testing.T) {
	t.Parallel()
	for name, p := range goldenProposals() {
		p.Command = withReleasedUnits(t, p.Command)
		encoded, err := EncodeProposal(p)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, "proposal_v1_"+name, encoded)
		got, err := DecodeProposal(readGolden(t, filepath.Join("testdata", "proposal_v1_"+name+".hex")))
		if diff := cmp.Diff(decoded(t, p), got, compareCommands); err != nil || diff != "" {
			t.Errorf("decode %s: error %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestGoldenOthers(t *testing.T) {
	t.Parallel()
	proposals := goldenProposals()
	var encoded [][]byte
	for _, name := range []string{"put_package", "barrier"} {
		b, err := EncodeProposal(proposals[name])
		if err != nil {
			t.Fatal(err)
		}
		encoded = append(encoded, b)
	}
	golden(t, "entry_v1", PackEntry(encoded))
	golden(t, "result", AppendResult(nil, goldenResult()))
	golden(t, "requests", encodeRequests(goldenRequests()))
	golden(t, "request_key", requestKey(300))
	golden(t, "snapshot_header_v1", appendSnapshotHeader(nil, bolt.FileMeta{Meta: bolt.Meta{Format: 1, Index: 300, Term: 2}, Digest: storage.Digest{3, 4}}, 65536))

	requests, err := decodeRequests(readGolden(t, filepath.Join("testdata", "requests.hex")))
	if diff := cmp.Diff(goldenRequests(), requests, cmp.AllowUnexported(remembered{})); err != nil || diff != "" {
		t.Errorf("decode requests: error %v (-want +got):\n%s", err, diff)
	}
	result, err := DecodeResult(readGolden(t, filepath.Join("testdata", "result.hex")))
	if diff := cmp.Diff(goldenResult(), result); err != nil || diff != "" {
		t.Errorf("decode result: error %v (-want +got):\n%s", err, diff)
	}
	meta, length, err := readSnapshotHeader(bytes.NewReader(readGolden(t, filepath.Join("testdata", "snapshot_header_v1.hex"))))
	if err != nil || meta.Index != 300 || meta.Term != 2 || meta.Digest != [2]uint64{3, 4} || length != 65536 {
		t.Errorf("read snapshot header: got %+v, %d, %v", meta, length, err)
	}
}

func goldenRequests() []remembered {
	return []remembered{
		{id: hashRequestID("request-1"), fingerprint: 0x0102030405060708, result: goldenResult()},
		{id: hashRequestID("request-2"), fingerprint: 1, result: storage.Result{Index: 300, Outcome: storage.Created}},
	}
}

// TestEveryKindHasAGolden asks the decoder which kinds there are.
func TestEveryKindHasAGolden(t *testing.T) {
	t.Parallel()
	pinned := map[kind]bool{}
	files, err := filepath.Glob(filepath.Join("testdata", "proposal_v*.hex"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		data := readGolden(t, file)
		if _, err := DecodeProposal(data); err != nil {
			t.Errorf("%s cannot be read any more: %v", file, err)
		}
		pinned[kind(data[1])] = true
	}
	kinds := 0
	for k := range 256 {
		// Version, kind, empty texts and numbers, and a payload of zeros.
		data := append([]byte{proposalVersion, byte(k)}, make([]byte, 4+8+16)...)
		_, err := DecodeProposal(data)
		known := err == nil || !strings.Contains(err.Error(), "unknown command")
		if known {
			kinds++
		}
		if known != pinned[kind(k)] {
			t.Errorf("kind %d: known to the decoder %t, pinned by a file %t", k, known, pinned[kind(k)])
		}
	}
	if want := len(goldenProposals()); kinds != want {
		t.Errorf("the decoder knows %d kinds, want %d", kinds, want)
	}
}
