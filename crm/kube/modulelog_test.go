package kube

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestJudgeLog(t *testing.T) {
	t.Parallel()
	const (
		start  = "Starting tokio runtime with 2 worker threads\n"
		url    = "http://pm:8082/api/v1/artifacts/ab"
		head   = "\x1b[2m2026-01-02T03:04:05.000006Z\x1b[0m \x1b[33m WARN\x1b[0m \x1b[2moprc_odgm::wasm_bridge\x1b[0m\x1b[2m:\x1b[0m \x1b[2mdata-plane/oprc-odgm/src/wasm_bridge.rs\x1b[0m\x1b[2m:\x1b[0m\x1b[2m330:\x1b[0m "
		failed = head + "Failed to load WASM module \x1b[3mfn_id\x1b[0m\x1b[2m=\x1b[0madd \x1b[3murl\x1b[0m\x1b[2m=\x1b[0m" + url + " \x1b[3merror\x1b[0m\x1b[2m=\x1b[0m"
		opened = "2026-01-02T03:04:05.000006Z  INFO oprc_odgm::shard::manager: src/shard/manager.rs:160: Successfully created shard: 1 (type: mst)\n"
		said   = "module " + url + " did not load: "
	)
	for name, tt := range map[string]struct {
		log, filter string
		cut         bool
		bindings    []string
		want        string
	}{
		"quiet":         {log: start, filter: "warn"},
		"404":           {log: start + failed + "HTTP 404 Not Found fetching WASM module from " + url, filter: "warn", want: said + "HTTP 404 Not Found"},
		"no connection": {log: failed + "failed to fetch WASM module from " + url, cut: true, want: said + "the data grid can't connect to it (the nodes' setting scripts.artifact_base_url chooses that address)"},
		"a spare route": {log: start + failed + "no", filter: "warn", bindings: []string{"other"}},
		"a binding":     {log: start + failed + "no", filter: "warn", bindings: []string{"add"}, want: said + "no"},
		"JSON": {
			log: `{"timestamp":"2026-01-02T03:04:05Z","level":"WARN","fields":{"message":"Failed to load WASM module","fn_id":"add","url":"` + url +
				`","error":"failed to parse WebAssembly module"},"target":"oprc_odgm::wasm_bridge","line_number":330}`,
			want: said + "failed to parse WebAssembly module",
		},
		"no engine":        {log: head + "Failed to create wasmtime engine: no", want: "the modules did not load: Failed to create wasmtime engine: no"},
		"harmless warning": {log: start + head + "something else", filter: "warn"},
		"a caller's words": {log: start + "2026-01-02T03:04:05Z  WARN oprc_invoke::handler: src/handler.rs:1: not loaded for fn_id=" + failed, filter: "warn"},
		"a method's words": {log: start + "2026-01-02T03:04:05Z  WARN oprc_wasm::object_host: src/object_host.rs:660: oprc_odgm::wasm_bridge: Failed to create", filter: "warn"},
		"a method's line":  {log: start + opened + opened + failed + "no", filter: "info"},
		"in a span":        {log: "2026-01-02T03:04:05Z  WARN sync{id=1}:open: oprc_odgm::wasm_bridge: Failed to create it", want: "the modules did not load: Failed to create it"},
		"rotated":          {log: opened + opened, filter: "info", want: "the start of the data grid's log is gone"},
		"long":             {log: start + opened, filter: "info", cut: true, want: "the data grid's log is too long"},
		"long, but later":  {log: start + opened + opened, filter: "info", cut: true},
		"errors only":      {log: start, filter: "error", want: "the data grid logs no warnings; see odgm.log"},
	} {
		var stamped strings.Builder
		for line := range strings.Lines(tt.log) {
			stamped.WriteString("2026-01-02T03:04:05Z " + line)
		}
		lines, _, err := readLog(strings.NewReader(stamped.String()), LogRequest{Tail: math.MaxInt})
		if err != nil {
			t.Fatal(err)
		}
		failure, err := failureInLog(lines, !tt.cut, tt.filter, 2, tt.bindings)
		got := failure.cause
		if err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestShowsWarnings(t *testing.T) {
	t.Parallel()
	for filter, want := range map[string]bool{
		"warn": true, "INFO,zenoh=off": true, "2": true, "error,oprc_odgm=warn": true, "oprc_odgm": true, "oprc_odgm::wasm_bridge=debug,off": true,
		"": false, "error": false, "off": false, "zenoh=info": false, "info,oprc=error": false, "oprc_odgm::shard=info": false,
	} {
		if got := showsWarnings(filter); got != want {
			t.Errorf("%q: got %t, want %t", filter, got, want)
		}
	}
}

func TestHeldShards(t *testing.T) {
	t.Parallel()
	for assignments, want := range map[string][]Shard{
		`[{"replica":[7]},{"replica":[8]},{"replica":[8]}]`: {{"c", 1}, {"c", 2}},
		`[]`: {{"c", 1}},
	} {
		variables, err := json.Marshal([]map[string]string{
			{"name": "ODGM_NODE_ID", "value": "8"}, {"name": "ODGM_MEMBERS", "value": "7,8"},
			{"name": "ODGM_COLLECTION", "value": `[{"name":"c","partition_count":3,"replica_count":1,"shard_assignments":` + assignments + `}]`},
		})
		var c container
		if err != nil || json.Unmarshal(variables, &c.Env) != nil {
			t.Fatal("the variables cannot be encoded")
		}
		if got, named := heldShards(&c); !named || !cmp.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", assignments, got, named, want)
		}
	}
}

func TestLongLoadingNamesTimeAndURL(t *testing.T) {
	t.Parallel()
	var p pod
	if err := json.Unmarshal([]byte(`{"metadata":{"name":"p"},"status":{"phase":"Running","containerStatuses":[{"name":"`+gridContainer+`","state":{"running":{"startedAt":"2026-01-02T03:00:00Z"}}}]},
		"spec":{"containers":[{"name":"`+gridContainer+`","env":[{"name":"ODGM_COLLECTION","value":"[{\"invocations\":{\"fn_routes\":{\"a\":{\"wasm_module_url\":\"http://m/x\"}}}}]"}]}]}}`), &p); err != nil {
		t.Fatal(err)
	}
	for after, want := range map[time.Duration]string{59 * time.Second: "", 7 * time.Minute: " after more than 4 minutes, from http://m/x"} {
		if got := loadingText(&p, after); got != want {
			t.Errorf("after %v: got %q, want %q", after, got, want)
		}
	}
}
