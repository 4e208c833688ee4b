package testproc

import (
	"errors"
	"flag"
	"fmt"
	"html"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
)

var demoFile = flag.String("demo", "", "write the session of TestDemo to this SVG `file`")

const demoPackage = `name: shops
classes:
  - key: Till
    state_spec: {persistent: true}
    function_bindings: [{name: ping, function_key: till, stateless: true}, {name: sell, function_key: till}]
functions: [{key: till, provision_config: {container_image: "till:1"}}]
deployments:
  - key: till
    class_key: Till
    placement: {everywhere: true}
    rollout: {wave: 1, check: {method: ping}, on_failure: rollback}
    backup: {interval: 24h, before_change: true}
`

// TestDemo plays the README's terminal session with the shipped program and twelve simulated sites.
func TestDemo(t *testing.T) {
	t.Parallel()
	n := &newcomer{t: t, dir: dataDir(t), node: &Node{Name: "demo", Addrs: NewAddrs(t)}}
	settings := fmt.Sprintf("{server: {http_addr: %q}, storage: {type: memory}, cluster: {data_dir: %[2]s/data}, crm: {secrets_dir: %[2]s}, backup: {directory: %[2]s/backups}}", n.node.Addrs.HTTP, n.dir)
	for name, text := range map[string]string{"node.yaml": settings, "till.yml": demoPackage, "sales.jsonl": readTop(t, "deploy/examples/counters.jsonl")} {
		if err := os.WriteFile(filepath.Join(n.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.node.Process = Start(t, "demo", n.dir, "server", "--config", filepath.Join(n.dir, "node.yaml"))
	n.shell = newShell(t, n.dir)
	n.typeLine(fmt.Sprintf(`export OPRC_SERVER=%s; oprc-pm() { %q "$@"; }`, n.node.URL(""), Binary(t)))
	waitFor(t, time.Minute, "the node answers", func() error {
		conn, err := net.Dial("tcp", n.node.Addrs.HTTP)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	for i := range 12 {
		name := fmt.Sprint("shop-", i+1)
		site := sim.StartForTest(t, sim.Config{Name: name, Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: 10 * time.Millisecond})})
		if err := errors.Join(os.Mkdir(filepath.Join(n.dir, name), 0o700), site.WriteKubeconfig(filepath.Join(n.dir, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		n.typeLine("oprc-pm create cluster " + name + " --kubernetes --wait --url " + site.GRPCURL())
	}
	var screen []string
	for _, step := range []struct {
		command, comment string
		// shows matches the lines that the picture has.
		shows string
	}{
		{"tail -3 till.yml", "", "placement|rollout|backup"},
		{"oprc-pm apply -f till.yml --wait", "the service goes to every site", "RUNNING: 12 of 12 sites"},
		{"oprc-pm objects import till --cluster shop-1 -f sales.jsonl", "", "3 objects written"},
		{"oprc-pm apply -f till.yml --image till:throws --wait", "a bad version is caught at the first site", "^error: .*rolled back.*check failed in shop-1:"},
		{"oprc-pm rollout status till --wait", "", "Complete.*12 of 12"},
		{"oprc-pm objects restore till --cluster shop-1 --from-backup before-2 --yes", "its data goes back too", "shop-1 has the 3 objects"},
		{"oprc-pm get deployments", "", `KEY|RUNNING \(rolled back\) +12 of 12 sites`},
	} {
		said, shows := n.typeLine(step.command), regexp.MustCompile(step.shows)
		lines := slices.DeleteFunc(strings.Split(said, "\n"), func(line string) bool { return !shows.MatchString(line) })
		if len(lines) == 0 {
			t.Fatalf("%s: got\n%s\nwant %s", step.command, said, step.shows)
		}
		screen = append(append(screen, strings.TrimSuffix("$ "+step.command+"   # "+step.comment, "   # ")), lines...)
	}
	if *demoFile != "" {
		if err := os.WriteFile(*demoFile, drawSession(screen), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// drawSession returns an SVG in which the lines appear one after the other. Without animations, it shows them all.
func drawSession(screen []string) []byte {
	const columns, rowHeight = 104, 20
	var body strings.Builder
	rows, wrap := 0, regexp.MustCompile(fmt.Sprintf(`.{1,%d}(?: |$)`, columns))
	for i, line := range screen {
		color := "#adbac7"
		if strings.HasPrefix(line, "$") {
			color = "#ffffff"
		} else if strings.HasPrefix(line, "error:") {
			color = "#ff938a"
		}
		for _, row := range wrap.FindAllString(strings.TrimSpace(line), -1) {
			text, comment, has := strings.Cut(html.EscapeString(row), "   # ")
			if rows++; has {
				text += `<tspan fill="#6bc46d">   # ` + comment + "</tspan>"
			}
			fmt.Fprintf(&body, `<text x="16" y="%d" fill="%s" style="animation-delay:%dms">%s</text>`+"\n", 8+rows*rowHeight, color, i*450, text)
		}
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="860" height="%[1]d" viewBox="0 0 860 %[1]d" xml:space="preserve">
<style>text{font:13px ui-monospace,Menlo,Consolas,monospace;white-space:pre}@keyframes appear{from{opacity:0}}
@media(prefers-reduced-motion:no-preference){text{animation:appear .2s backwards}}</style>
<rect width="100%%" height="100%%" rx="8" fill="#1a233a"/>
%[2]s</svg>
`, 24+rows*rowHeight, body.String())
}
