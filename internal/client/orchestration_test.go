package client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// Every call goes where the API expects it, with the parameters it stands for.
func TestOrchestrationCalls(t *testing.T) {
	t.Parallel()
	var got string
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = strings.TrimSpace(fmt.Sprintf("%s %s %s", r.Method, r.URL.RequestURI(), body))
		if r.Method == http.MethodGet && !strings.HasSuffix(r.URL.Path, "/plan") && r.URL.Path != "/api/v1/clusters/a" {
			answer(w, http.StatusOK, "[]")
			return
		}
		answer(w, http.StatusOK, `{"id":"x","status":"done","revision":3}`)
	})
	c := newClient(t, nil, server)
	ctx := t.Context()
	cluster := model.Cluster{Name: "a", BaseURL: "http://crm", Protocol: model.ProtocolHTTP}
	const clusterBody = `{"name":"a","base_url":"http://crm","protocol":"http"}`
	for _, test := range []struct {
		name string
		call func() error
		want string
	}{
		{"get cluster", func() error { _, err := c.GetCluster(ctx, "a"); return err }, "GET /api/v1/clusters/a"},
		{"create cluster", func() error { _, err := c.CreateCluster(ctx, cluster, WriteOptions{}); return err }, "POST /api/v1/clusters " + clusterBody},
		{"put cluster", func() error { _, err := c.PutCluster(ctx, cluster, WriteOptions{}); return err }, "PUT /api/v1/clusters/a " + clusterBody},
		{"delete cluster", func() error { _, err := c.DeleteCluster(ctx, "a", WriteOptions{}); return err }, "DELETE /api/v1/clusters/a"},
		{"delete cluster by force", func() error { _, err := c.DeleteCluster(ctx, "a", WriteOptions{Force: true}); return err }, "DELETE /api/v1/clusters/a?force=true"},
		{"cordon", func() error { _, err := c.ActOnCluster(ctx, "a/b", ActionCordon, WriteOptions{}); return err }, "POST /api/v1/clusters/a%2Fb/cordon"},
		{"drain", func() error { _, err := c.ActOnCluster(ctx, "a", ActionDrain, WriteOptions{}); return err }, "POST /api/v1/clusters/a/drain"},
		{"units of a cluster", func() error {
			_, _, err := c.ListClusterUnits(ctx, "a", url.Values{"min_index": {"7"}})
			return err
		}, "GET /api/v1/clusters/a/units?min_index=7"},
		{"pause", func() error { _, err := c.ActOnDeployment(ctx, "d", ActionPause, WriteOptions{}); return err }, "POST /api/v1/deployments/d/pause"},
		{"rollback", func() error {
			r, err := c.Rollback(ctx, "d", 3, WriteOptions{})
			if err == nil && r.Revision != 3 {
				err = fmt.Errorf("revision %d", r.Revision)
			}
			return err
		}, `POST /api/v1/deployments/d/rollback {"revision":3}`},
		{"revisions", func() error { _, err := c.ListRevisions(ctx, "d"); return err }, "GET /api/v1/deployments/d/revisions"},
		{"events", func() error { _, err := c.ListEvents(ctx, url.Values{"kind": {"cluster"}}); return err }, "GET /api/v1/events?kind=cluster"},
		{"delete from one cluster", func() error {
			_, err := c.DeleteDeployment(ctx, "d", WriteOptions{Cluster: "a"})
			return err
		}, "DELETE /api/v1/deployments/d?cluster=a"},
	} {
		if err := test.call(); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

// A partial list says which clusters it lacks.
func TestFailedClusters(t *testing.T) {
	t.Parallel()
	for header, want := range map[[2]string][]FailedCluster{
		{"", ""}:                  nil,
		{"a=timeout,b=busy", "2"}: {{"a", "timeout"}, {"b", "busy"}},
		{"a=timeout", "3"}:        {{"a", "timeout"}, {Name: "2 more"}},
		{"garbage", "x"}:          nil,
	} {
		server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Oprc-Failed-Clusters", header[0])
			w.Header().Set("X-Oprc-Failed-Count", header[1])
			answer(w, http.StatusOK, "[]")
		})
		list, err := newClient(t, nil, server).ListRaw(t.Context(), APIPath(DeploymentRecords), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, list.FailedClusters); diff != "" {
			t.Errorf("%v (-want +got):\n%s", header, diff)
		}
	}
}

// What a cluster's CRM did wrong is told with the cluster's name, and not tried
// again: the server has waited for the CRM already.
func TestClusterErrors(t *testing.T) {
	t.Parallel()
	asked := 0
	server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		asked++
		answer(w, http.StatusGatewayTimeout, `{"error":"cluster edge-1: no answer in time","code":"cluster_timeout","cluster":"edge-1"}`)
	})
	_, _, err := newClient(t, nil, server).GetRaw(t.Context(), APIPath(DeploymentRecords, "u"), nil)
	var answered *Error
	if model.CodeOf(err) != model.CodeClusterTimeout || asked != 1 {
		t.Errorf("%v after %d requests", err, asked)
	}
	if !errors.As(err, &answered) || answered.Cluster != "edge-1" {
		t.Errorf("cluster is not told: %+v", answered)
	}
}
