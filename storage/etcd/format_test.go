package etcd_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestRaiseFormatOverEtcd: the format is not raised while a running node could not read it.
// Afterwards such a node sees the format in the head and refuses to start.
func TestRaiseFormatOverEtcd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	if _, err := client.Put(t.Context(), "/format/nodes/old", `{"id":"old","name":"n-old","version":"0.2.0"}`); err != nil {
		t.Fatal(err)
	}
	node := open(t, config(servers, "/format"), "node")
	head := func() string {
		resp, err := client.Get(t.Context(), node.Key("system/head"))
		if err != nil || len(resp.Kvs) != 1 {
			t.Fatalf("read the head: %v", err)
		}
		return string(resp.Kvs[0].Value)
	}
	raise := storage.Request{Command: storage.RaiseFormat{}}
	if _, err := node.Apply(t.Context(), raise); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "n-old (release 0.2.0)") {
		t.Errorf("beside an older release: got %v, want that it must be upgraded", err)
	}
	if err := node.Understood(storage.KeepOlderEvents{}); model.CodeOf(err) != model.CodeFailedPrecondition {
		t.Errorf("older events beside an older release: got %v, want a refusal", err)
	}
	if err := node.KnowFields("0.7"); err == nil || !strings.Contains(err.Error(), "n-old") {
		t.Errorf("new fields beside an older release: got %v, want a refusal that names it", err)
	}
	if got := head(); !strings.Contains(got, `"format":1`) {
		t.Errorf("head: got %s, want format 1", got)
	}
	if _, err := client.Delete(t.Context(), node.Key("nodes/old")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the format is raised", func() bool {
		_, err := node.Apply(t.Context(), raise)
		return err == nil
	})
	if got := head(); !strings.Contains(got, `"format":2`) {
		t.Errorf("head: got %s, want format 2", got)
	}
	if err := node.KnowFields("0.13"); err != nil {
		t.Errorf("the newest fields: %v", err)
	}
	if err := node.KnowFields("0.7"); err != nil {
		t.Errorf("new fields without the older release: %v", err)
	}
	open(t, config(servers, "/format"), "second")
}

// Beside a node of 0.7 the fields of 0.7 are accepted, and those of 0.8 are not.
func TestFieldsWaitForTheirReleaseOverEtcd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	if _, err := client.Put(t.Context(), "/fields/nodes/old", `{"id":"old","name":"n-old","version":"0.7.0","format":4,"new_fields":true}`); err != nil {
		t.Fatal(err)
	}
	node := open(t, config(servers, "/fields"), "node")
	if err := node.KnowFields("0.7"); err != nil {
		t.Errorf("fields of 0.7: %v", err)
	}
	if err := node.KnowFields("0.8"); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "n-old (release 0.7.0)") {
		t.Errorf("fields of 0.8: got %v, want a refusal that names the node", err)
	}
	if _, err := client.Delete(t.Context(), node.Key("nodes/old")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the fields of 0.8 are accepted", func() bool { return node.KnowFields("0.8") == nil })
}

// Beside a node of 0.9 no class is pinned, not even by the leader's own write.
func TestAPinnedClassWaitsForItsReleaseOverEtcd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	if _, err := servers.Client().Put(t.Context(), "/pin/nodes/old", `{"id":"old","name":"n-old","version":"0.9.0","format":5,"rollouts":true}`); err != nil {
		t.Fatal(err)
	}
	node := open(t, config(servers, "/pin"), "node")
	put := storage.PutDeployment{Key: "d", Document: []byte(`"rollout":{"return_to":1,"pinned_class":{"key":"C"}}`)}
	for _, err := range []error{node.KnowFields("0.10"), node.Understood(put)} {
		if model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "n-old (release 0.9.0)") {
			t.Errorf("got %v, want a refusal that names the node", err)
		}
	}
}

// TestProjectsOverEtcd: the same holds for the first project. A release without projects would
// remove the objects that it changes from their projects.
func TestProjectsOverEtcd(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	if _, err := client.Put(t.Context(), "/format/nodes/old", `{"id":"old","name":"n-old","version":"0.5.0","format":3}`); err != nil {
		t.Fatal(err)
	}
	node := open(t, config(servers, "/format"), "node")
	project, err := storage.NewProjectRecord(model.Project{Name: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	grant, err := storage.NewGrantRecord(model.Grant{Principal: "corp:ann", Role: model.RoleAdmin, Project: model.AllProjects})
	if err != nil {
		t.Fatal(err)
	}
	apply(t, node, storage.PutAccess{Records: []storage.AccessRecord{grant}})
	seen := node.Status().AppliedIndex
	for _, command := range []storage.Command{
		storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{project}},
		storage.MovePackages{Names: []string{"p"}, Project: model.DefaultProject},
	} {
		if _, err := node.Apply(t.Context(), storage.Request{Command: command}); model.CodeOf(err) != model.CodeFailedPrecondition || !strings.Contains(err.Error(), "n-old (release 0.5.0)") {
			t.Errorf("%T beside an older release: got %v, want that it must be upgraded", command, err)
		}
	}
	if _, err := client.Delete(t.Context(), node.Key("nodes/old")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the project is made", func() bool {
		_, err := node.Apply(t.Context(), storage.Request{Command: storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{project}}})
		return err == nil
	})
	resp, err := client.Get(t.Context(), node.Key("system/head"))
	if err != nil || len(resp.Kvs) != 1 || !strings.Contains(string(resp.Kvs[0].Value), `"format":4`) {
		t.Errorf("head: got %+v, %v, want format 4, which such a release refuses to start with", resp, err)
	}
}
