package serve

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestDevTellsHowToStopACluster: what the banner says can be typed.
func TestDevTellsHowToStopACluster(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	p := commands{&cli.Env{Out: &out}}
	sims := &Simulators{Controls: map[string]string{"oaas-1": "http://127.0.0.1:1", "oaas-2": "http://127.0.0.1:2"}}
	p.devTry("http://127.0.0.1:8080", sims)
	for _, want := range []string{
		"oprc-pm get clusters --watch\n",
		`curl -X PUT http://127.0.0.1:2/sim/faults -d '{"refuse":true}'`,
		`curl -X PUT http://127.0.0.1:2/sim/faults -d '{}'`,
		"oprc-pm get events\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwant it to tell %q", out.String(), want)
		}
	}
	p.devTry("http://127.0.0.1:9090", sims)
	if want := "oprc-pm get clusters --watch --server http://127.0.0.1:9090\n"; !strings.Contains(out.String(), want) {
		t.Errorf("got\n%s\nwant it to name a server that is not the default", out.String())
	}
}
