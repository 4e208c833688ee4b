package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestHumanDuration(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 0: "0s", 119 * time.Second: "119s", 2 * time.Minute: "2m", 125 * time.Second: "2m5s",
		10*time.Minute + 59*time.Second: "10m", 119 * time.Minute: "119m", 2 * time.Hour: "2h", 200 * time.Minute: "3h20m",
		47 * time.Hour: "47h", 50 * time.Hour: "2d", 729 * 24 * time.Hour: "729d", 730 * 24 * time.Hour: "2y",
	} {
		if got := humanDuration(d); got != want {
			t.Errorf("humanDuration(%v): got %q, want %q", d, got, want)
		}
	}
}

func TestTable(t *testing.T) {
	t.Parallel()
	var got strings.Builder
	table{header: []string{"A", "LONG", "C"}, rows: [][]string{{"ü", cell("a\x1b[31m\nb"), cell("")}, {cell(""), "1", "2"}}}.write(&got)
	equal(t, got.String(), "A   LONG       C\nü   a [31m b   -\n-   1          2\n")
}

func TestTablesAlignWithWideText(t *testing.T) {
	t.Parallel()
	var got strings.Builder
	rows := [][]string{{"東京", "1"}, {"e\u0301", "2"}, {"👩‍👩‍👧", "3"}, {"🇩🇪x", "4"}, {"abcd", "5"}}
	table{header: []string{"NAME", "N"}, rows: rows}.write(&got)
	equal(t, got.String(), "NAME   N\n東京   1\ne\u0301      2\n👩‍👩‍👧     3\n🇩🇪x    4\nabcd   5\n")
}

// TestTextOfOthersIsHarmless covers text that could move the cursor, clear the screen, or reverse
// the text direction.
func TestTextOfOthersIsHarmless(t *testing.T) {
	t.Parallel()
	const bad = "a\x1b[2J\u009b31m\u202eb\u2028c\x00d\u2066e\x7f\rf"
	for name, text := range map[string]string{"cell": cell(bad), "message": message(bad)} {
		if strings.ContainsFunc(text, isControl) || !strings.Contains(text, "b") {
			t.Errorf("%s: got %q", name, text)
		}
	}
	if got := cell("a\x9bb"); strings.Contains(got, "\x9b") {
		t.Errorf("a byte that some terminals take for a command stays: %q", got)
	}
	text, err := indentedJSON(map[string]string{"k": bad}, "")
	if err != nil || strings.ContainsFunc(strings.ReplaceAll(string(text), "\n", ""), isControl) {
		t.Errorf("JSON: got %q, %v", text, err)
	}
	var back map[string]string
	if err := json.Unmarshal(text, &back); err != nil || back["k"] != bad {
		t.Errorf("JSON does not hold the same text: %q, %v", back["k"], err)
	}
}

// TestListsAreWrittenInParts compares with the whole written at once.
func TestListsAreWrittenInParts(t *testing.T) {
	t.Parallel()
	var all []json.RawMessage
	for i := range 7 {
		all = append(all, json.RawMessage(`{"name":"p`+strconv.Itoa(i)+`","metadata":{"tags":["<a>"]},"text":"a\nb"}`))
	}
	for _, output := range []string{outputJSON, outputYAML} {
		for _, count := range []int{0, 1, 7} {
			var want, got strings.Builder
			p := &program{out: &want, err: &want, now: time.Now}
			if err := p.printStructured(output, append([]json.RawMessage{}, all[:count]...)); err != nil {
				t.Fatal(err)
			}
			p.out = &got
			list := &listing{p: p, kind: kinds[0], output: output}
			for part := range slices.Chunk(all[:count], 3) {
				if err := list.add(part); err != nil {
					t.Fatal(err)
				}
			}
			list.end()
			equal(t, got.String(), want.String())
		}
	}
}

func TestEqualWarningsAreFolded(t *testing.T) {
	t.Parallel()
	var files strings.Builder
	for i := range 300 {
		fmt.Fprintf(&files, "---\nname: p%d\nsalt: 1\n", i)
	}
	r := cli(t, "", files.String()+"---\nname: q\npepper: 1\n---\nname: r\npepper: 1\n", "apply", "--dry-run=client", "-f", "-").want(t, exitOK)
	equal(t, r.err, `WARNING: standard input: document 1: salt: is not a known field and is ignored
WARNING: standard input: document 301: pepper: is not a known field and is ignored
WARNING: 299 more (standard input: document 2, standard input: document 3, standard input: document 4, …): salt: is not a known field and is ignored
WARNING: standard input: document 302: pepper: is not a known field and is ignored
`)
}

func TestShorten(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"": "", "äöü": "äöü", "äöüß": "äö…"} {
		if got := shorten(text, 3); got != want {
			t.Errorf("shorten(%q): got %q, want %q", text, got, want)
		}
	}
}

func TestRedraw(t *testing.T) {
	t.Parallel()
	var screen strings.Builder
	first := table{header: []string{"A"}, rows: [][]string{{"1"}, {"2"}}}
	drawn := redraw(&screen, "", first, 0)
	equal(t, screen.String(), "\x1b[?7lA\n1\n2\n\x1b[?7h")
	screen.Reset()
	drawn = redraw(&screen, "", table{header: []string{"A"}, rows: [][]string{{"3"}}}, drawn)
	equal(t, screen.String(), "\x1b[3A\x1b[J\x1b[?7lA\n3\n\x1b[?7h")
	if drawn != 2 {
		t.Errorf("lines drawn: got %d, want 2", drawn)
	}
}

// TestPasswordsInURLsNeverShow covers unescaped passwords with characters that normally end a URL
// or a string.
func TestPasswordsInURLsNeverShow(t *testing.T) {
	t.Parallel()
	for _, between := range []string{`"`, `'`, "`", " ", "/", `\`, "<", "%", "?", "#", ":", "@", "://", `""`} {
		url := "http://me:zqx" + between + "qzy@[::1" // which is no address, so nobody is asked
		for _, line := range []struct {
			environ string
			args    []string
		}{
			{"", []string{"get", "packages", "--server", url}},
			{"", []string{"get", "packages", "--timeout", url}},
			{"", []string{"bench", "--server", url}},
			{"", []string{"apply", "-f", url}},
			{"", []string{"create", "cluster", "c", "--url", url, "--server", url}},
			{"", []string{"version", url}},
			{"OPRC_SERVER=" + url, []string{"get", "packages"}},
			{"OPRC_SERVER=" + url, []string{"get", "--help"}},
			{"ETCD_ENDPOINTS=" + url, []string{"server", "--print-config"}},
			{"CRM_DEFAULT_URL=" + url, []string{"server", "--print-config"}},
		} {
			r := runIn(t.Context(), []string{line.environ}, "", line.args...)
			if shown := r.out + r.err; strings.Contains(shown, "zqx") || strings.Contains(shown, "qzy") {
				t.Errorf("%q %q shows a part of the password:\n%.500s", line.environ, line.args, shown)
			}
		}
	}
}
