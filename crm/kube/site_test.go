package kube

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// siteThatAnswers has a clock that is a day behind.
func siteThatAnswers(t *testing.T, answer func(*http.Request) string) *Namespace {
	t.Helper()
	n, err := Open(Config{Namespace: "oaas", Site: &tunnel.Site{Cluster: "edge", Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		header := http.Header{"Content-Type": {"application/json"}, "Date": {time.Now().UTC().Add(-24 * time.Hour).Format(http.TimeFormat)}}
		return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(answer(r)))}, nil
	})}})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Fault: a stolen site sends a huge answer, or one that decodes into a huge list.
// Expected: the request fails before anything is decoded.
func TestAnswersOfASiteAreBounded(t *testing.T) {
	t.Parallel()
	for _, items := range []string{strings.Repeat("{},", maxSiteValues), strings.Repeat(" ", maxSiteBytes)} {
		n := siteThatAnswers(t, func(*http.Request) string { return `{"kind":"DeploymentList","items":[` + items + `{}]}` })
		if _, err := n.Notes(t.Context(), ""); !errors.Is(err, errTooLarge) {
			t.Errorf("%.9q…: got %v", items, err)
		}
		if behind := -n.clockAhead().Round(time.Hour); behind != 24*time.Hour {
			t.Errorf("the site's clock is taken to be %v behind, want a day", behind)
		}
	}
}

// Fault: after a power cut, a data grid starts before its site's agent.
// Expected: its pod waits for each cached module, in the agent's image.
func TestADataGridAwaitsCachedModules(t *testing.T) {
	t.Parallel()
	var patch []byte
	n := siteThatAnswers(t, func(r *http.Request) string {
		if r.Method == http.MethodPatch {
			patch, _ = io.ReadAll(r.Body)
			return string(patch)
		}
		return `{"kind":"DeploymentList","items":[{"metadata":{"labels":{"app.kubernetes.io/name":"oprc-pm-agent"}},
			"spec":{"template":{"spec":{"containers":[{"image":"pm:1"}],"imagePullSecrets":[{"name":"pull"}]}}}}]}`
	})
	f, cached := model.FunctionDeploymentSpec{ProvisionConfig: &model.ProvisionConfig{}}, "http://agent"+tunnel.CachePath+strings.Repeat("a", 64)
	if err := n.awaitCache(t.Context(), "grid", []model.FunctionDeploymentSpec{WithModule(f, cached), WithModule(f, "oci://other/m"), WithModule(f, cached)}, false); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(patch), "resources") {
		t.Errorf("%s changes the pod's quality of service", patch)
	}
	for _, want := range []string{`"args":["` + cached + `"]`, `"command":["oprc-pm","agent","await"]`, `"image":"pm:1"`, `"name":"pull"`} {
		if !strings.Contains(string(patch), want) {
			t.Errorf("%s lacks %s", patch, want)
		}
	}
}

// Fault: a stolen site uses a port-forward to open streams, or to send large frames.
// Expected: the connection ends at such a frame, however the bytes are split.
func TestFramesOfASitesPortForward(t *testing.T) {
	t.Parallel()
	const reply, data = "\x80\x03\x00\x02\x00\x00\x00\x05reply", "\x00\x00\x00\x03\x00\x00\x00\x04data"
	for frames, allowed := range map[string]bool{
		reply + reply + data + "\x80\x03\x00\x06\x00\x00\x00\x04ping": true,
		reply + reply + reply:                     false,
		data + "\x80\x03\x00\x01\x00\x00\x00\x0a": false, // a new stream
		"\x80\x03\x00\x02\x00\x01\x00\x00":        false, // 64 KiB of compressed headers
		"\x80\x03\x00\x06\x00\x00\x00\x40":        false, // a ping that hides other frames
		"\x00\x00\x00\x01\x00\xff\xff\xff":        false,
	} {
		for _, r := range []io.Reader{strings.NewReader(frames), iotest.OneByteReader(strings.NewReader(frames))} {
			conn := newPodConn(struct {
				io.ReadCloser
				io.Writer
			}{io.NopCloser(r), io.Discard})
			if got, err := io.ReadAll(conn); (err == nil) != allowed || allowed && string(got) != "data" {
				t.Errorf("%q: got %q, %v", frames, got, err)
			}
		}
	}
}
