package client_test

import (
	"bytes"
	"context"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// Each operation of openapi.yaml has a method here, that can send all its parameters.

type (
	pm    = *client.Client
	calls = []func(ctx context.Context, c pm) error
)

// drain reads a list to its end.
func drain[T any](list iter.Seq2[T, error]) (err error) {
	for _, err = range list {
	}
	return err
}

// only drops what a call returns besides its error.
func only[T any](_ T, err error) error { return err }

// fresh are the options that all reads know, event the filter of all lists of events.
var (
	fresh = []client.Option{client.Stale(), client.AtLeast(7)}
	event = client.EventFilter{
		Types: []model.EventType{model.EventAlarm, model.EventWarning}, Reason: "r", Text: "t", By: "b", After: 3, Before: 9, Limit: 5,
	}
	yes = true
)

// operations are the calls of each operation, with everything that can be said.
var operations = map[string]calls{
	"listPackages": {func(ctx context.Context, c pm) error {
		return drain(c.Packages.List(ctx, client.PackageFilter{NamePattern: "a", Tags: []string{"t", "u"}, DependsOn: "d", Disabled: &yes}, fresh...))
	}, func(ctx context.Context, c pm) error {
		return drain(c.Packages.Summaries(ctx, client.PackageFilter{}))
	}},
	"createPackage": {func(ctx context.Context, c pm) error {
		return only(c.Packages.Create(ctx, model.Package{Name: "x", Deployments: []model.Deployment{{Key: "d"}}}, client.TakeOver(), client.Force(), client.IdempotencyKey("k")))
	}},
	"getPackage": {func(ctx context.Context, c pm) error { return only(c.Packages.Get(ctx, "x", fresh...)) },
		func(ctx context.Context, c pm) error { return only(c.Packages.YAML(ctx, "x")) }},
	"updatePackage": {func(ctx context.Context, c pm) error {
		return only(c.Packages.Update(ctx, model.Package{Name: "x", Deployments: []model.Deployment{{Key: "d"}}}, client.TakeOver(), client.Force(), client.IfVersion(4)))
	}},
	"putPackage": {func(ctx context.Context, c pm) error {
		return only(c.Packages.Put(ctx, model.Package{Name: "x", Deployments: []model.Deployment{{Key: "d"}}}, client.TakeOver(), client.Force(), client.Allow("a:b"), client.IfVersion(4)))
	}, func(ctx context.Context, c pm) error { return only(c.Packages.PlanPut(ctx, model.Package{Name: "x"})) },
		func(ctx context.Context, c pm) error {
			return only(c.Packages.Put(ctx, model.Package{Name: "x"}, client.IfAbsent()))
		}},
	"deletePackage": {func(ctx context.Context, c pm) error {
		return only(c.Packages.Delete(ctx, "x", client.Cascade(), client.IfVersion(4)))
	}, func(ctx context.Context, c pm) error { return only(c.Packages.PlanDelete(ctx, "x")) }},
	"listVersions": {func(ctx context.Context, c pm) error { return only(c.Packages.Versions(ctx, "x", fresh...)) }},
	"getVersion":   {func(ctx context.Context, c pm) error { return only(c.Packages.Version(ctx, "x", "1.0", fresh...)) }},
	"promote": {func(ctx context.Context, c pm) error {
		return only(c.Packages.Promote(ctx, "x", model.Promotion{From: []string{"a"}, To: []string{"b"}}, client.Allow("a:b"), client.IdempotencyKey("k")))
	}, func(ctx context.Context, c pm) error {
		return only(c.Packages.PlanPromote(ctx, "x", model.Promotion{}))
	}},

	"listDeployments": {func(ctx context.Context, c pm) error {
		return drain(c.Deployments.List(ctx, client.DeploymentFilter{Package: "p", Class: "c", Target: "t", Cluster: "l", Condition: "RUNNING", KeyPattern: "k"}, fresh...))
	}, func(ctx context.Context, c pm) error {
		return drain(c.Deployments.Summaries(ctx, client.DeploymentFilter{}))
	}},
	"getDeployment": {func(ctx context.Context, c pm) error { return only(c.Deployments.Get(ctx, "x", fresh...)) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.Summary(ctx, "x")) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.Methods(ctx, "x")) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.YAML(ctx, "x")) }},
	"putDeployment": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Put(ctx, model.Deployment{Key: "x"}, client.TakeOver(), client.Force(), client.Allow("a:b"), client.Wait(time.Second), client.IfVersion(4)))
	}, func(ctx context.Context, c pm) error {
		return only(c.Deployments.PlanPut(ctx, model.Deployment{Key: "x"}))
	}},
	"deleteDeployment": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Delete(ctx, "x", client.InCluster("l"), client.Wait(time.Second), client.IfVersion(4)))
	}, func(ctx context.Context, c pm) error { return only(c.Deployments.PlanDelete(ctx, "x")) }},
	"getDeploymentPlan": {func(ctx context.Context, c pm) error { return only(c.Deployments.Plan(ctx, "x", fresh...)) }},
	"listRevisions":     {func(ctx context.Context, c pm) error { return drain(c.Deployments.Revisions(ctx, "x", fresh...)) }},
	"getRevision": {func(ctx context.Context, c pm) error { return only(c.Deployments.Revision(ctx, "x", 3, fresh...)) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.RevisionYAML(ctx, "x", 3)) }},
	"diffRevisions": {func(ctx context.Context, c pm) error { return only(c.Deployments.Diff(ctx, "x", 3, 4, fresh...)) }},
	"rollbackDeployment": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Rollback(ctx, "x", 3, client.IfVersion(4), client.Allow("undo:x")))
	},
		func(ctx context.Context, c pm) error { return only(c.Deployments.PlanRollback(ctx, "x", 3)) }},
	"pauseDeployment": {func(ctx context.Context, c pm) error { return only(c.Deployments.Pause(ctx, "x", client.IfVersion(4))) }},
	"restartDeployment": {
		func(ctx context.Context, c pm) error { return only(c.Deployments.Restart(ctx, "x")) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.RestartIn(ctx, "x", "c")) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.ForceRestartIn(ctx, "x", "c")) },
	},
	"invoke": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Invoke(ctx, "x", model.Call{Method: "m", Object: "o", Cluster: "a", Partition: 1, Payload: []byte("5")}))
	}},
	"listObjects": {func(ctx context.Context, c pm) error {
		return only(c.Objects.List(ctx, "x", model.ObjectQuery{Cluster: "a", Prefix: "p", Collection: "c", Partition: new(uint32), Limit: 5, Cursor: "n"}))
	}},
	"getObject": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Get(ctx, "x", model.ObjectRef{Cluster: "a", Collection: "c", Partition: 1, ID: ".."}))
	}},
	"exportObjects": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Export(ctx, "x", io.Discard, client.InCluster("a"), client.WithPrefix("p")))
	}},
	"listObjectBackups": {func(ctx context.Context, c pm) error { return only(c.Objects.Backups(ctx, "x", client.InCluster("a"))) }},
	"backUpObjects":     {func(ctx context.Context, c pm) error { return only(c.Objects.BackUp(ctx, "x", client.InCluster("a"))) }},
	"listObjectRestores": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Restores(ctx, "x", client.InCluster("a")))
	}},
	"restoreObjects": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Restore(ctx, "x", "latest", client.InCluster("a")))
	}},
	"listPublications": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Publications(ctx, "x", client.InCluster("a")))
	}},
	"publishObjects": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Publish(ctx, "x", "x", client.Publishing{File: []byte(`{"id":1}`), Selector: "a=b", DryRun: true}))
	}, func(ctx context.Context, c pm) error {
		return only(c.Objects.Publish(ctx, "x", "x", client.Publishing{File: []byte(`{"id":1}`), AllClusters: true, MaxChange: []string{"a=any"}, Allow: []string{"null:a"}}))
	}},
	"undoPublication": {func(ctx context.Context, c pm) error {
		return only(c.Objects.UndoPublication(ctx, "x", "x", client.Undoing{ToVersion: 1, Selector: "a=b", DryRun: true}))
	}, func(ctx context.Context, c pm) error {
		return only(c.Objects.UndoPublication(ctx, "x", "x", client.Undoing{AllClusters: true, Allow: []string{"trial:x"}}))
	}},
	"removePublication": {func(ctx context.Context, c pm) error { return only(c.Objects.RemovePublication(ctx, "x", "x")) }},
	"cancelObjectRestore": {func(ctx context.Context, c pm) error {
		return only(c.Objects.CancelRestore(ctx, "x", client.InCluster("a")))
	}},
	"dismissLoss": {func(ctx context.Context, c pm) error {
		return only(c.Objects.DismissLoss(ctx, "x", "x", client.InCluster("a")))
	}},
	"exportObjectBackup": {func(ctx context.Context, c pm) error {
		return only(c.Objects.ExportBackup(ctx, "x", "x", io.Discard, client.InCluster("a"), client.Allow("outage:x")))
	}},
	"importObjects": {func(ctx context.Context, c pm) error {
		return only(c.Objects.Import(ctx, "x", []model.Object{{ID: "o"}}, client.InCluster("a"), client.Overwrite()))
	}},
	"restartFunctions": {
		func(ctx context.Context, c pm) error { return only(c.Deployments.RestartFunctions(ctx, "x")) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.RestartFunctionsIn(ctx, "x", "c")) },
	},
	"getFunctionRestart": {
		func(ctx context.Context, c pm) error { return only(c.Deployments.FunctionRestart(ctx, "x")) },
		func(ctx context.Context, c pm) error { return only(c.Deployments.FunctionRestartIn(ctx, "x", "c")) },
	},
	"getLogs": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Logs(ctx, "x", model.LogQuery{Cluster: "a", DataGrid: true, Previous: true, Tail: 5, After: "c"}))
	}},
	"resumeDeployment": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Resume(ctx, "x", client.IfVersion(4)))
	}},
	"loseObjects": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.LoseObjects(ctx, "x", client.IfVersion(4)))
	}},
	"liftWindows":          {func(ctx context.Context, c pm) error { return only(c.Deployments.LiftWindows(ctx, "x")) }},
	"listDeploymentEvents": {func(ctx context.Context, c pm) error { return drain(c.Deployments.Events(ctx, "x", event, fresh...)) }},
	"getDeploymentTree": {func(ctx context.Context, c pm) error {
		return only(c.Deployments.Tree(ctx, "x", append(fresh, client.WithReplicas())...))
	}},
	"getPackageTree":     {func(ctx context.Context, c pm) error { return only(c.Packages.Tree(ctx, "x", fresh...)) }},
	"getTrends":          {func(ctx context.Context, c pm) error { return only(c.Trends(ctx)) }},
	"listAllUnits":       {func(ctx context.Context, c pm) error { return drain(c.Deployments.AllUnits(ctx, fresh...)) }},
	"listUnits":          {func(ctx context.Context, c pm) error { return drain(c.Deployments.Units(ctx, "x", fresh...)) }},
	"endUnit":            {func(ctx context.Context, c pm) error { return only(c.Deployments.EndUnit(ctx, "x", "y")) }},
	"getClusterMappings": {func(ctx context.Context, c pm) error { return only(c.Deployments.CRMIDs(ctx, "x", fresh...)) }},

	"listClasses": {func(ctx context.Context, c pm) error {
		return drain(c.Packages.Classes(ctx, client.PartFilter{Package: "p", KeyPattern: "k"}, fresh...))
	}},
	"listFunctions": {func(ctx context.Context, c pm) error {
		return drain(c.Packages.Functions(ctx, client.PartFilter{Package: "p", KeyPattern: "k"}, fresh...))
	}},

	"listRecords": {func(ctx context.Context, c pm) error {
		return drain(c.Records.List(ctx, client.RecordFilter{Cluster: "l", Package: "p", Class: "c", Environment: "e", Status: "s"}))
	}},
	"getRecord": {func(ctx context.Context, c pm) error { return only(c.Records.Get(ctx, "x", client.InCluster("l"))) }},
	"getDeploymentStatus": {func(ctx context.Context, c pm) error {
		return only(c.Records.Status(ctx, "x", client.InCluster("l"), client.Lease(), client.AtLeast(7)))
	}},
	"getTopology": {func(ctx context.Context, c pm) error { return only(c.Records.Topology(ctx, fresh...)) },
		func(ctx context.Context, c pm) error { return only(c.Records.DataPlane(ctx, "l")) }},
	"listEvents": {func(ctx context.Context, c pm) error {
		filter := event
		filter.Cluster = "c"
		filter.Kind, filter.Name = "deployment", "x"
		return drain(c.Events(ctx, filter, fresh...))
	}},

	"listClusters": {func(ctx context.Context, c pm) error {
		return drain(c.Clusters.List(ctx, append(fresh, client.Refresh())...))
	}},
	"createCluster": {func(ctx context.Context, c pm) error {
		return only(c.Clusters.Create(ctx, model.Cluster{Name: "x"}, client.IdempotencyKey("k")))
	}},
	"getCluster": {func(ctx context.Context, c pm) error {
		return only(c.Clusters.Get(ctx, "x", append(fresh, client.Refresh())...))
	}},
	"putCluster": {func(ctx context.Context, c pm) error {
		return only(c.Clusters.Put(ctx, model.Cluster{Name: "x"}, client.IfVersion(4)))
	}},
	"deleteCluster": {func(ctx context.Context, c pm) error {
		return only(c.Clusters.Delete(ctx, "x", client.Force(), client.IfVersion(4)))
	}, func(ctx context.Context, c pm) error { return only(c.Clusters.PlanDelete(ctx, "x")) }},
	"cordonCluster":   {func(ctx context.Context, c pm) error { return only(c.Clusters.Cordon(ctx, "x", client.IfVersion(4))) }},
	"uncordonCluster": {func(ctx context.Context, c pm) error { return only(c.Clusters.Uncordon(ctx, "x", client.IfVersion(4))) }},
	"protectCluster":  {func(ctx context.Context, c pm) error { return only(c.Clusters.Protect(ctx, "x", client.IfVersion(4))) }},
	"unprotectCluster": {func(ctx context.Context, c pm) error {
		return only(c.Clusters.Unprotect(ctx, "x", client.IfVersion(4)))
	}},
	"drainCluster": {func(ctx context.Context, c pm) error { return only(c.Clusters.Drain(ctx, "x", client.IfVersion(4))) },
		func(ctx context.Context, c pm) error { return only(c.Clusters.PlanDrain(ctx, "x")) }},
	"joinCluster":       {func(ctx context.Context, c pm) error { return only(c.Clusters.Join(ctx, "x", model.JoinRequest{})) }},
	"revokeAgent":       {func(ctx context.Context, c pm) error { return only(c.Clusters.RevokeAgent(ctx, "x")) }},
	"upgradeAgent":      {func(ctx context.Context, c pm) error { return only(c.Clusters.UpgradeAgent(ctx, "x", "i")) }},
	"prepareRestart":    {func(ctx context.Context, c pm) error { return only(c.Deployments.PrepareRestart(ctx, "x", "c", "i")) }},
	"listClusterUnits":  {func(ctx context.Context, c pm) error { return drain(c.Clusters.Units(ctx, "x", fresh...)) }},
	"listClusterEvents": {func(ctx context.Context, c pm) error { return drain(c.Clusters.Events(ctx, "x", event, fresh...)) }},
	"getClusterHealth": {func(ctx context.Context, c pm) error {
		return only(c.Clusters.Health(ctx, "x", append(fresh, client.Refresh())...))
	}},

	"listRuntimeStates": {func(ctx context.Context, c pm) error { return drain(c.RuntimeStates.List(ctx, fresh...)) }},
	"getRuntimeState":   {func(ctx context.Context, c pm) error { return only(c.RuntimeStates.Get(ctx, "x", fresh...)) }},
	"putRuntimeState": {func(ctx context.Context, c pm) error {
		return only(c.RuntimeStates.Put(ctx, model.RuntimeState{Key: "x"}, client.IfVersion(4)))
	}},

	"apply": {func(ctx context.Context, c pm) error {
		return only(c.Apply(ctx, []byte("name: x"), client.AsVersion("1.0"), client.Force(), client.Allow("a:b"), client.TakeOver(), client.Strict(), client.IfVersion(4)))
	}, func(ctx context.Context, c pm) error { return only(c.PlanApply(ctx, []byte("name: x"))) }},
	"rehearse": {func(ctx context.Context, c pm) error {
		return only(c.Rehearse(ctx, []byte("name: x"), "l", client.Force(), client.Allow("a:b"), client.TakeOver(), client.Strict()))
	}},
	"watch": {func(ctx context.Context, c pm) error {
		return drain(c.Watch(ctx, client.WatchFilter{Since: 3, Kinds: []client.Kind{client.KindUnit, client.KindEvent}, Deployment: "x"}))
	}},
	"getSummary": {func(ctx context.Context, c pm) error { return only(c.Summary(ctx, fresh...)) }},
	"getSession": {func(ctx context.Context, c pm) error { return only(c.Session(ctx)) }},

	"listMembers":           {func(ctx context.Context, c pm) error { return drain(c.Nodes.List(ctx)) }},
	"getControlPlaneHealth": {func(ctx context.Context, c pm) error { return only(c.Nodes.Health(ctx)) }},
	"leaveControlPlane": {func(ctx context.Context, c pm) error { return c.Nodes.Leave(ctx, client.Force()) },
		func(ctx context.Context, c pm) error { return c.Nodes.LeaveUntilStart(ctx) }},
	"removeMember":     {func(ctx context.Context, c pm) error { return c.Nodes.Remove(ctx, "x", client.Force()) }},
	"transferLeader":   {func(ctx context.Context, c pm) error { return c.Nodes.TransferLeader(ctx, "x") }},
	"joinControlPlane": {func(ctx context.Context, c pm) error { return c.Nodes.Join(ctx, "x:7946") }},
	"compactNode":      {func(ctx context.Context, c pm) error { return only(c.Nodes.Compact(ctx)) }},
	"setLogLevel": {func(ctx context.Context, c pm) error {
		return only(c.Nodes.SetLogLevel(ctx, "x", "debug", time.Minute))
	}},
	"pruneModules":    {func(ctx context.Context, c pm) error { return only(c.Nodes.PruneModules(ctx, "x", true)) }},
	"getProfile":      {func(ctx context.Context, c pm) error { return only(c.Nodes.Profile(ctx, "x", "heap", time.Second)) }},
	"getReport":       {func(ctx context.Context, c pm) error { return only(c.Nodes.Report(ctx, "x", time.Second)) }},
	"listAuditHashes": {func(ctx context.Context, c pm) error { return drain(c.Nodes.AuditHashes(ctx, fresh...)) }},

	"saveSnapshot": {func(ctx context.Context, c pm) error { return only(c.Backups.Save(ctx, io.Discard, fresh...)) }},
	"restoreSnapshot": {func(ctx context.Context, c pm) error {
		return only(c.Backups.Restore(ctx, bytes.NewReader([]byte("backup")), client.Force()))
	}},
	"listSnapshots": {func(ctx context.Context, c pm) error { return drain(c.Backups.List(ctx)) }},
	"runSnapshot":   {func(ctx context.Context, c pm) error { return only(c.Backups.Run(ctx)) }},

	"listProjects":  {func(ctx context.Context, c pm) error { return drain(c.Projects.List(ctx, fresh...)) }},
	"createProject": {func(ctx context.Context, c pm) error { return only(c.Projects.Create(ctx, model.Project{Name: "x"})) }},
	"putProject":    {func(ctx context.Context, c pm) error { return only(c.Projects.Put(ctx, model.Project{Name: "x"})) }},
	"deleteProject": {func(ctx context.Context, c pm) error { return only(c.Projects.Delete(ctx, "x")) }},
	"movePackages": {func(ctx context.Context, c pm) error {
		return only(c.Projects.Move(ctx, "x", []string{"p"}, client.IdempotencyKey("k")))
	},
		func(ctx context.Context, c pm) error { return only(c.Projects.PlanMove(ctx, "x", []string{"p"})) }},
	"getArtifactStatus": {func(ctx context.Context, c pm) error { return only(c.Modules.Status(ctx, "x")) }},
	"getArtifact":       {func(ctx context.Context, c pm) error { return only(c.Modules.Download(ctx, "x", io.Discard)) }},
	"putArtifact":       {func(ctx context.Context, c pm) error { return c.Modules.Upload(ctx, "x", strings.NewReader("m")) }},

	"listWebhooks": {func(ctx context.Context, c pm) error { return drain(c.Webhooks.List(ctx)) }},
	"testWebhook":  {func(ctx context.Context, c pm) error { return only(c.Webhooks.Test(ctx, "x")) }},
	"listGrants":   {func(ctx context.Context, c pm) error { return drain(c.Grants.List(ctx, fresh...)) }},
	"createGrant": {func(ctx context.Context, c pm) error {
		return only(c.Grants.Create(ctx, model.Grant{Principal: "token:x"}))
	}},
	"deleteGrant": {func(ctx context.Context, c pm) error { return only(c.Grants.Delete(ctx, "x")) }},
	"listTokens":  {func(ctx context.Context, c pm) error { return drain(c.Tokens.List(ctx, fresh...)) }},
	"createToken": {func(ctx context.Context, c pm) error {
		return only(c.Tokens.Create(ctx, client.NewToken{TTL: time.Hour}))
	}},
	"rotateToken": {func(ctx context.Context, c pm) error { return only(c.Tokens.Rotate(ctx, "x")) }},
	"revokeToken": {func(ctx context.Context, c pm) error { return only(c.Tokens.Revoke(ctx, "x")) }},
	"listDoors":   {func(ctx context.Context, c pm) error { return drain(c.Issuers(ctx)) }},
	"login":       {func(ctx context.Context, c pm) error { return only(c.Login(ctx, "word")) }},
	"logout":      {func(ctx context.Context, c pm) error { return c.Logout(ctx) }},

	"health":  {func(ctx context.Context, c pm) error { return only(c.Nodes.Status(ctx)) }},
	"livez":   {func(ctx context.Context, c pm) error { return c.Nodes.Live(ctx) }},
	"readyz":  {func(ctx context.Context, c pm) error { return only(c.Nodes.Ready(ctx)) }},
	"metrics": {func(ctx context.Context, c pm) error { return only(c.Nodes.Metrics(ctx)) }},
	"schema":  {func(ctx context.Context, c pm) error { return only(c.Nodes.Schema(ctx)) }},
	"openapi": {func(ctx context.Context, c pm) error { return only(c.Nodes.OpenAPI(ctx)) }},
}

// sameAs maps operations to another one that returns the same; "" marks those for browsers or for
// the platform's own software.
var sameAs = map[string]string{
	"postDeployment": "putDeployment", "getEnvMappings": "getClusterMappings",
	"listEnvs": "listClusters", "listEnvHealth": "listClusters", "getEnvHealth": "getClusterHealth",
	"listClassRuntimes": "listRecords", "getClassRuntime": "getRecord",
	"ui": "", "console": "", "beginLogin": "", "finishLogin": "", "openTunnel": "",
	"getFromGateway": "", "postToGateway": "", "putToGateway": "", "deleteAtGateway": "",
	// Programs write objects through the gateway, or import them.
	"setEntry": "",
	// These are for the clients of Kubernetes.
	"getFromKubernetes": "", "postToKubernetes": "", "putToKubernetes": "", "patchAtKubernetes": "", "deleteAtKubernetes": "",
	"listArtifacts": "", "compileScript": "", "buildScript": "", "testScript": "", "deployScript": "", "getScript": "",
}

// unsaid are parameters that nobody needs here, and why.
var unsaid = map[string]string{
	"createCluster allow": "a typed cluster has no misspelt field", "putCluster allow": "likewise", "putRuntimeState allow": "likewise",
	"joinCluster dry_run":        "only the command line needs the defaults before the token",
	"upgradeAgent dry_run":       "only the command line counts the sites first",
	"prepareRestart force":       "a volume that was full needs a person",
	"restartDeployment prepared": "it only saves a second question to the CRM",
	"restoreObjects dry_run":     "only the command line and the console ask a person first",
	"dismissLoss dry_run":        "likewise",
	"X-Oprc-Preview":             "only the console lets a person confirm a dry run",
	"search":                     "is for people who type; programs have name_pattern",
	"getVersion view":            "documents come whole",
	"getObject as_text":          "model.Object keeps the bytes of numbers",
	"offset":                     "lists are read page after page", "cursor": "likewise", "limit": "likewise",
	"target_cluster": "is target_env", "env": "is cluster",
	"listDeployments package": "is package_name", "listRecords package": "likewise",
	"listClasses package_name": "is package", "listFunctions package_name": "likewise",
	"strict":        "the documents have no unknown fields",
	"If-None-Match": "answers are not cached", "Last-Event-ID": "is since",
	"Idempotency-Key":        "every write has one",
	"here":                   "only nodes ask each other so",
	"listDeployments status": "is condition", "watch view": "documents come whole",
	"createPackage dry_run": "putPackage tells it", "updatePackage dry_run": "likewise",
}

// operation is what openapi.yaml says of one.
type operation struct {
	method, path string
	template     *regexp.Regexp
	// parameters by name, with where they are: query or header.
	parameters map[string]string
}

var inBraces = regexp.MustCompile(`\\\{\w+\\\}`)

func described(t *testing.T) map[string]operation {
	t.Helper()
	text, err := os.ReadFile("../openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	type parameter struct {
		Ref  string `yaml:"$ref"`
		Name string `yaml:"name"`
		In   string `yaml:"in"`
	}
	var doc struct {
		Paths map[string]map[string]struct {
			OperationID string      `yaml:"operationId"`
			Parameters  []parameter `yaml:"parameters"`
		} `yaml:"paths"`
		Components struct {
			Parameters map[string]parameter `yaml:"parameters"`
		} `yaml:"components"`
	}
	if err := yaml.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	found := map[string]operation{}
	for path, methods := range doc.Paths {
		for method, o := range methods {
			op := operation{
				method: strings.ToUpper(method), path: path, parameters: map[string]string{},
				template: regexp.MustCompile("^" + inBraces.ReplaceAllString(regexp.QuoteMeta(path), `[^/]+`) + "$"),
			}
			for _, p := range o.Parameters {
				if p.Ref != "" {
					p = doc.Components.Parameters[p.Ref[strings.LastIndexByte(p.Ref, '/')+1:]]
				}
				if p.In != "path" {
					op.parameters[p.Name] = p.In
				}
			}
			found[o.OperationID] = op
		}
	}
	return found
}

// recorder answers every request in a way that ends the call, and keeps it.
type recorder struct {
	mu       sync.Mutex
	requests []*http.Request
}

// ServeHTTP implements http.Handler.
func (r *recorder) ServeHTTP(w http.ResponseWriter, rq *http.Request) {
	r.mu.Lock()
	r.requests = append(r.requests, rq)
	r.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusGone)
	_, _ = io.WriteString(w, `{"error":"seen","code":"gone","request_id":"x"}`)
}

func TestEveryOperationHasAMethod(t *testing.T) {
	t.Parallel()
	api := described(t)
	for name := range operations {
		if _, there := api[name]; !there {
			t.Errorf("%s is no operation of openapi.yaml", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(api)) {
		if other, known := sameAs[name]; known {
			if other != "" && operations[other] == nil {
				t.Errorf("%s is said to be like %s, which has no method", name, other)
			}
			continue
		}
		if operations[name] == nil {
			t.Errorf("%s (%s %s) has no method: write one, and its calls into the table of this test", name, api[name].method, api[name].path)
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkCalls(t, name, api[name], operations[name])
		})
	}
}

// checkCalls makes the calls of an operation and compares what is sent with its description.
func checkCalls(t *testing.T, name string, op operation, calls calls) {
	t.Helper()
	seen := &recorder{}
	fake := httptest.NewServer(seen)
	defer fake.Close()
	c, err := client.New(client.Config{Servers: []string{fake.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	said := map[string]bool{}
	for i, call := range calls {
		seen.requests = nil
		if err := call(t.Context(), c); model.CodeOf(err) != model.CodeGone || len(seen.requests) != 1 {
			t.Errorf("call %d: %v, with %d requests", i, err, len(seen.requests))
			continue
		}
		rq := seen.requests[0]
		if rq.Method != op.method || !op.template.MatchString(rq.URL.EscapedPath()) {
			t.Errorf("call %d asks for %s %s, want %s %s", i, rq.Method, rq.URL.Path, op.method, op.path)
		}
		for parameter := range rq.URL.Query() {
			said[parameter] = true
			if op.parameters[parameter] != "query" {
				t.Errorf("call %d says %s, which is not described", i, parameter)
			}
		}
		for _, header := range []string{"If-Match", "If-None-Match", "Last-Event-ID"} {
			if rq.Header.Get(header) == "" {
				continue
			}
			said[header] = true
			if op.parameters[header] != "header" {
				t.Errorf("call %d sends %s, which is not described", i, header)
			}
		}
	}
	for parameter, in := range op.parameters {
		if !said[parameter] && unsaid[parameter]+unsaid[name+" "+parameter] == "" {
			t.Errorf("no call can say the %s parameter %s", in, parameter)
		}
	}
}
