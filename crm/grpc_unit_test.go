package crm

import (
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// fill gives v a value that is no default.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		fill(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("a"), element)
	case reflect.String:
		v.SetString("2")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.SetUint(2)
	}
}

// TestEveryFieldReachesTheCRM fails for a new field that is lost on the way from a document
// through the plan to the wire.
func TestEveryFieldReachesTheCRM(t *testing.T) {
	t.Parallel()
	type fields struct {
		Grid     model.ODGMDataSpec
		Function model.ProvisionConfig
	}
	sent := func(f *fields) proto.Message {
		p, err := plan.Make(plan.Input{
			Package: model.Package{Name: "p", Classes: []model.Class{{Key: "C"}}, Functions: []model.Function{{Key: "f"}}},
			Deployment: model.Deployment{
				Key: "d", PackageName: "p", ClassKey: "C", TargetEnvs: []string{"a", "b", "c"}, ODGM: &f.Grid,
				Functions:    []model.FunctionDeploymentSpec{{FunctionKey: "f"}},
				EnvOverrides: map[string]model.EnvOverride{"a": {ProvisionConfig: &f.Function}},
			},
			Clusters: []plan.Cluster{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Policy: plan.DefaultPolicy(),
		})
		if err != nil {
			t.Fatal(err)
		}
		p.Units[0].ID = "" // it follows the content
		return unitToProto(p.Units[0], time.Time{})
	}
	for part := range reflect.TypeFor[fields]().Fields() {
		for field := range part.Type.Fields() {
			if part.Name == "Grid" && (field.Name == "Volume" || field.Type == reflect.TypeFor[*model.Quantity]()) {
				continue // it goes to Kubernetes
			}
			var given fields
			fill(reflect.ValueOf(&given).Elem().FieldByIndex(part.Index).FieldByIndex(field.Index))
			if proto.Equal(sent(&given), sent(&fields{})) {
				t.Errorf("%s.%s changes nothing that a CRM gets", part.Type, field.Name)
			}
		}
	}
}

// Fault: over HTTP, a CRM got the names of a unit's Secrets, which it can't set.
// Expected: gRPC omits them, because they go to Kubernetes. HTTP never comes with access to
// Kubernetes, so it sends no such unit.
func TestSecretsReachNoCRM(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the CRM was called") }))
	t.Cleanup(server.Close)
	client := newTestClient(t, server.URL, nil)
	plain := testUnit("u1")
	plain.Functions = []model.FunctionDeploymentSpec{{FunctionKey: "f"}}
	for _, f := range []model.FunctionDeploymentSpec{
		{FunctionKey: "f", Secrets: []string{"oaas.shop.db"}}, {FunctionKey: "f", PullSecrets: []string{"oaas.shop.registry"}},
	} {
		unit := plain
		unit.Functions = []model.FunctionDeploymentSpec{f}
		if got, want := unitToProto(unit, time.Time{}), unitToProto(plain, time.Time{}); !proto.Equal(got, want) {
			t.Errorf("over gRPC: got %v, want %v", got, want)
		}
		_, deployed := client.Deploy(t.Context(), Origin{}, unit)
		for _, err := range []error{deployed, client.Change(t.Context(), Origin{}, unit)} {
			if err == nil || !strings.Contains(err.Error(), "secrets need access") {
				t.Errorf("over HTTP: got %v, want a refusal", err)
			}
		}
	}
}
