package storagetest

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// EveryKind returns commands that create one document of each kind, so that the state has the
// newest format. It is used to record what a release stores.
func EveryKind(t testing.TB) []storage.Command {
	t.Helper()
	at := time.Date(2025, 5, 6, 7, 8, 9, 0, time.UTC)
	line := func(encoded []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	record := func(r storage.AccessRecord, err error) storage.AccessRecord {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	version := "1.0.0"
	library := model.Package{Name: "library", Version: &version, Classes: []model.Class{{Key: "Base"}}}
	shop := model.Package{
		Name: "shop", Version: &version, Dependencies: []string{"library"},
		Metadata: model.PackageMetadata{Tags: []string{"web"}}, Classes: []model.Class{{Key: "Cart"}},
	}
	deployment := model.Deployment{Key: "cart", PackageName: "shop", ClassKey: "Cart", TargetEnvs: []string{"east"}}
	east := model.Cluster{Name: "east", BaseURL: "http://east.example", Protocol: model.ProtocolHTTP, ManagedBy: model.ManagedByAPI}
	unit := model.UnitStatus{
		ID: "cart-1", DeploymentKey: "cart", Cluster: "east", Generation: 1, Phase: model.UnitRunning, LastTransitionTime: at, Revision: 1,
	}
	runtime := model.RuntimeState{Key: "cart-1", ClassKey: "Cart", DeploymentID: "cart"}
	event := model.Event{At: at, Type: model.EventNormal, Kind: "deployment", Name: "cart", Reason: "Placed", Message: "it runs"}
	token := model.AccessToken{
		ID: "k2x9a0bzq1m7", Name: "pipeline", Project: "web", CreatedAt: at, ExpiresAt: at.AddDate(100, 0, 0),
		Secrets: []model.TokenSecret{{SHA256: "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}},
	}
	script := model.Script{
		PackageName: "library", ClassKey: "Base", Language: "typescript", Source: "export default 1",
		Builds: []model.ScriptBuild{{Module: token.Secrets[0].SHA256, Size: 7, BuiltAt: at}},
	}
	putShop := storage.PutPackage{
		Name: "shop", Mode: storage.Create, Document: line(model.EncodePackage(shop)),
		Tags: []string{"web"}, Dependencies: []string{"library"}, Classes: []string{"Cart"},
	}
	return []storage.Command{
		storage.PutPackage{Name: "library", Mode: storage.Create, Document: line(model.EncodePackage(library)), Classes: []string{"Base"}},
		putShop,
		storage.PutCluster{Name: "east", Document: line(model.EncodeCluster(east)), ManagedBy: model.ManagedByAPI},
		storage.PutSite{Cluster: "east", Document: []byte(`{"next_token":"a"}`)},
		storage.PutObjectRestore{Deployment: "cart", Cluster: "east", Document: []byte(`{"id":"r"}`)},
		storage.RecordClusterHealth{Clusters: []storage.NamedHealth{
			{Name: "east", Health: model.ClusterHealth{ClusterName: "east", Status: "Healthy", LastSeen: at}},
		}},
		storage.PutDeployment{
			Key: "cart", Mode: storage.Create, Document: line(model.EncodeDeployment(deployment)),
			Package: "shop", Class: "Cart", Environments: []string{"east"}, KeepOwner: true,
		},
		storage.RecordUnitStatus{
			Deployment: "cart", Generation: 1, Put: []model.UnitStatus{unit},
			Observed: &model.DeploymentObserved{ObservedGeneration: 1, Condition: model.DeploymentRunning, Revision: 1},
			Revision: &model.Revision{Revision: 1, DeploymentKey: "cart", Generation: 1, Template: "t", CreatedAt: at, Deployment: deployment},
			Events:   []model.Event{event},
		},
		storage.UpdateRuntimeState{Key: "cart-1", Document: line(model.EncodeRuntimeState(runtime))},
		storage.RecordEvents{Events: []model.Event{event}},
		storage.RaiseFormat{},
		storage.KeepOlderEvents{},
		storage.PutPublications{Deployment: "cart", Document: []byte(`{"stamp":1}`)},
		storage.PutAccess{Records: []storage.AccessRecord{
			record(storage.NewGrantRecord(model.Grant{Principal: token.Principal(), Role: model.RoleAdmin, Project: model.AllProjects, CreatedAt: at})),
			record(storage.NewTokenRecord(token)),
			record(storage.NewProjectRecord(model.Project{Name: "web", CreatedAt: at, Limits: &model.ProjectLimits{Packages: 100}})),
		}},
		storage.MovePackages{Names: []string{"library", "shop"}, Project: "web"},
		storage.PutScript{Package: "library", Class: "Base", Document: line(model.EncodeScript(script))},
		storage.RecordAuditHash{Node: "node-1", Sequence: 7, Hash: script.Builds[0].Module},
		storage.RecordSent{Webhooks: []storage.Sent{{Webhook: "chat", Sequence: 1}}},
		storage.StageRestore{ID: "unfinished", Data: []byte("a part of a backup")},
		PutRegister("written", "1"),
		PutRegister("deleted", "1"),
		storage.DeletePackage{Name: "deleted"},
	}
}
