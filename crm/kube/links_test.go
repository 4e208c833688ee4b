package kube

import (
	"encoding/json"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/oprc/oprc-pm/model"
)

func TestLinksAreBoundedAndClosedWhenIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s links
		var all []*link
		wantOpen := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			got := 0
			for _, l := range all {
				if l.GetState() != connectivity.Shutdown {
					got++
				}
			}
			if got != want {
				t.Errorf("%s: got %d open links, want %d", when, got, want)
			}
		}
		for i := range maxLinks + 3 {
			conn, err := grpc.NewClient("passthrough:///pod", grpc.WithTransportCredentials(insecure.NewCredentials()))
			if err != nil {
				t.Fatal(err)
			}
			forward, _ := net.Pipe()
			l := &link{ClientConn: conn, forward: forward, process: fmt.Sprint(i), users: 1}
			all = append(all, l)
			s.keep(l)
			s.release(l)
		}
		wantOpen("after their first use", maxLinks)
		busy := s.take("0")
		<-time.After(2 * linkIdle)
		wantOpen("while one is in use", 1)
		s.close()
		wantOpen("while a call goes on after Close", 1)
		s.release(busy)
		wantOpen("at the end", 0)
	})
}

// TestCollectionsOfADataGrid reads the variable in the form in which the platform's CRM writes it.
func TestCollectionsOfADataGrid(t *testing.T) {
	t.Parallel()
	const variable = `[{"name":"shop.Cart","partition_count":3,"replica_count":1,"shard_type":"mst","options":{},"shard_assignments":[
		{"primary":1,"replica":[7],"shard_ids":[1]},{"primary":2,"replica":[18446744073709551615],"shard_ids":[2]},{"primary":null,"replica":[7],"shard_ids":[3]}],
		"invocations":{"disabled_fn":[],"fn_routes":{
			"add":{"url":"wasm://f","stateless":false,"standby":false,"active_group":[],"wasm_module_url":"oci://m","wasm_fuel":null},
			"ping":{"url":"http://u.oaas.svc.cluster.local/","stateless":true,"standby":false,"active_group":[],"wasm_module_url":null}}}},
		{"name":"other","partition_count":2,"shard_assignments":[],"invocations":null}]`
	var spec podSpec
	text, _ := json.Marshal(variable)
	if err := json.Unmarshal(fmt.Appendf(nil, `{"containers":[{"env":[{"name":"ODGM_COLLECTION","value":%s},{"name":"ODGM_NODE_ID","value":"7"}]}]}`, text), &spec); err != nil {
		t.Fatal(err)
	}
	got, err := spec.collections()
	want := []model.GridCollection{
		{Name: "shop.Cart", ShardType: "mst", Partitions: 3, Held: []uint32{0, 2}, Methods: map[string]model.GridMethod{"add": {Module: true}, "ping": {Stateless: true}}},
		{Name: "other", Partitions: 2, Held: []uint32{0, 1}, Methods: map[string]model.GridMethod{}},
	}
	if diff := cmp.Diff(got, want); err != nil || diff != "" {
		t.Errorf("%v (-got +want):\n%s", err, diff)
	}
}
