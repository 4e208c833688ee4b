package client_test

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"reflect"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/dev/testproc"
	"github.com/oprc/oprc-pm/model"
)

// items reads a list into memory.
func items[T any](list iter.Seq2[T, error]) (all []T, err error) {
	for item, err := range list {
		if err != nil {
			return all, err
		}
		all = append(all, item)
	}
	return all, nil
}

func anything[T any](value T, err error) (any, error) { return value, err }

// TestAgainstNode sends the available requests to a real node, at its owner's socket. Each response
// has content and can be decoded.
func TestAgainstNode(t *testing.T) {
	t.Parallel()
	node, err := testproc.StartDev()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := node.Stop(); err != nil {
			t.Error(err)
		}
	}()
	c := made(t, client.Config{Servers: []string{"unix://" + node.Socket}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	plan, err := c.PlanApply(ctx, []byte(greeter))
	if err != nil || plan.Stored || len(plan.Things) != 2 || plan.Things[1].Plan == nil || plan.Things[1].Plan.Would != "create" {
		t.Fatalf("plan: %+v, %v", plan, err)
	}
	if _, err := c.Apply(ctx, []byte(greeter), client.IfVersion(plan.Version)); err != nil {
		t.Fatal(err)
	}
	greeting, err := c.Deployments.WaitRunning(ctx, "Greeter")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.RuntimeStates.Put(ctx, model.RuntimeState{Key: "state", ClassKey: "Greeter", DeploymentID: "Greeter"}); err != nil {
		t.Fatal(err)
	}
	units, err := items(c.Deployments.Units(ctx, "Greeter"))
	if err != nil || len(units) != 1 {
		t.Fatalf("units: %+v, %v", units, err)
	}
	for name, ask := range map[string]func() (any, error){
		"package":           func() (any, error) { return anything(c.Packages.Get(ctx, "greeter")) },
		"package as YAML":   func() (any, error) { return anything(c.Packages.YAML(ctx, "greeter")) },
		"package summaries": func() (any, error) { return anything(items(c.Packages.Summaries(ctx, client.PackageFilter{}))) },
		"package plan":      func() (any, error) { return anything(c.Packages.PlanPut(ctx, model.Package{Name: "new"})) },
		"package deletion":  func() (any, error) { return anything(c.Packages.PlanDelete(ctx, "greeter", client.Cascade())) },
		"classes":           func() (any, error) { return anything(items(c.Packages.Classes(ctx, client.PartFilter{}))) },
		"functions":         func() (any, error) { return anything(items(c.Packages.Functions(ctx, client.PartFilter{}))) },
		"deployments": func() (any, error) {
			return anything(items(c.Deployments.List(ctx, client.DeploymentFilter{Class: "Greeter"})))
		},
		"deployment summary": func() (any, error) { return anything(c.Deployments.Summary(ctx, "Greeter")) },
		"deployment as YAML": func() (any, error) { return anything(c.Deployments.YAML(ctx, "Greeter")) },
		"deployment plan":    func() (any, error) { return anything(c.Deployments.Plan(ctx, "Greeter")) },
		"deployment put":     func() (any, error) { return anything(c.Deployments.Put(ctx, greeting, client.Wait(time.Minute))) },
		"deployment events": func() (any, error) {
			return anything(items(c.Deployments.Events(ctx, "Greeter", client.EventFilter{})))
		},
		"deletion plan":  func() (any, error) { return anything(c.Deployments.PlanDelete(ctx, "Greeter")) },
		"revisions":      func() (any, error) { return anything(items(c.Deployments.Revisions(ctx, "Greeter"))) },
		"revision":       func() (any, error) { return anything(c.Deployments.Revision(ctx, "Greeter", 1)) },
		"CRM ids":        func() (any, error) { return anything(c.Deployments.CRMIDs(ctx, "Greeter")) },
		"clusters":       func() (any, error) { return anything(items(c.Clusters.List(ctx, client.Refresh()))) },
		"cluster":        func() (any, error) { return anything(c.Clusters.Get(ctx, "oaas-1")) },
		"cluster health": func() (any, error) { return anything(c.Clusters.Health(ctx, "oaas-1")) },
		"cluster units":  func() (any, error) { return anything(items(c.Clusters.Units(ctx, "oaas-1"))) },
		"drain plan":     func() (any, error) { return anything(c.Clusters.PlanDrain(ctx, "oaas-1")) },
		"records":        func() (any, error) { return anything(items(c.Records.List(ctx, client.RecordFilter{}))) },
		"record":         func() (any, error) { return anything(c.Records.Get(ctx, units[0].ID)) },
		"status":         func() (any, error) { return anything(c.Records.Status(ctx, "Greeter")) },
		"topology":       func() (any, error) { return anything(c.Records.Topology(ctx)) },
		"runtime state":  func() (any, error) { return anything(c.RuntimeStates.Get(ctx, "state")) },
		"runtime states": func() (any, error) { return anything(items(c.RuntimeStates.List(ctx))) },
		"events": func() (any, error) {
			return anything(items(c.Events(ctx, client.EventFilter{Kind: model.EventAboutDeployment})))
		},
		"summary":       func() (any, error) { return anything(c.Summary(ctx)) },
		"session":       func() (any, error) { return anything(c.Session(ctx)) },
		"rehearsal":     func() (any, error) { return anything(c.Rehearse(ctx, nil, "oaas-1")) },
		"nodes":         func() (any, error) { return anything(items(c.Nodes.List(ctx))) },
		"nodes' health": func() (any, error) { return anything(c.Nodes.Health(ctx)) },
		"readiness":     func() (any, error) { return anything(c.Nodes.Ready(ctx)) },
		"node status":   func() (any, error) { return anything(c.Nodes.Status(ctx)) },
		"metrics":       func() (any, error) { return anything(c.Nodes.Metrics(ctx)) },
		"profile":       func() (any, error) { return anything(c.Nodes.Profile(ctx, "", "heap", 0)) },
		"log level":     func() (any, error) { return anything(c.Nodes.SetLogLevel(ctx, "", "error", time.Minute)) },
		"compaction":    func() (any, error) { return anything(c.Nodes.Compact(ctx)) },
		"project": func() (any, error) {
			return anything(c.Projects.Put(ctx, model.Project{Name: "team", Limits: &model.ProjectLimits{Packages: 3}}))
		},
		"token": func() (any, error) {
			return anything(c.Tokens.Create(ctx, client.NewToken{Name: "ci", Role: model.RoleViewer}))
		},
		"grant": func() (any, error) {
			return anything(c.Grants.Create(ctx, model.Grant{Principal: "token:other", Role: model.RoleViewer}))
		},
	} {
		if got, err := ask(); err != nil || reflect.ValueOf(got).IsZero() {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	checkBackup(ctx, t, c)
}

// checkBackup saves everything, deletes a package, and has it back.
func checkBackup(ctx context.Context, t *testing.T, c *client.Client) {
	t.Helper()
	var file bytes.Buffer
	saved, err := c.Backups.Save(ctx, &file)
	if err != nil || saved.Bytes != int64(file.Len()) || saved.Index == 0 {
		t.Fatalf("save: %+v, %v", saved, err)
	}
	if _, err := c.Packages.Delete(ctx, "greeter", client.Cascade()); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Backups.Restore(ctx, bytes.NewReader(file.Bytes())); !errors.Is(err, client.ErrConflict) {
		t.Errorf("a restore over what is there: %v", err)
	}
	restored, err := c.Backups.Restore(ctx, bytes.NewReader(file.Bytes()), client.Force())
	if err != nil || restored.ContentDigest != saved.ContentDigest {
		t.Fatalf("restore: %+v, %v; saved %+v", restored, err, saved)
	}
	if _, err := c.Packages.Get(ctx, "greeter"); err != nil {
		t.Errorf("after the restore: %v", err)
	}
}
