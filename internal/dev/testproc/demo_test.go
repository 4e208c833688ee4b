package testproc

import (
	"flag"
	"fmt"
	"html"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var demoFile = flag.String("demo", "", "write the session of TestReadme to this SVG `file`")

// demo holds the lines of the README's picture.
type demo []string

// leftOut matches the commands that only prepare the story, or that come after it.
var leftOut = regexp.MustCompile(`^(export|cd) |transfer-leader|--version 1\.0\.0|deployment-status|bench`)

// captions stand above the commands that contain their keys.
var captions = map[string]string{
	"@deploy/examples": "Store a package, and deploy its class.",
	`"before"`:         "Three nodes: write at a follower, kill the leader, and write again.",
	"--version 1.1.0":  "Release a version to dev, and promote it to production.",
	"--version 1.2.0":  "A bad version is rolled back, and can't be promoted.",
}

// add records a command, with those lines of its real output that the page shows.
func (d *demo) add(e exchange, said string) {
	if leftOut.MatchString(e.command) {
		return
	}
	for key, caption := range captions {
		if strings.Contains(e.command, key) {
			*d = append(*d, "# "+caption)
		}
	}
	*d = append(*d, "$ "+e.command)
	for line := range strings.SplitSeq(said, "\n") {
		isShown := func(shown string) bool { return shown != "" && shown != "…" && patternOf(shown).MatchString(line) }
		if slices.ContainsFunc(strings.Split(e.shown, "\n"), isShown) {
			*d = append(*d, line)
		}
	}
}

// save writes the picture, if -demo names a file.
func (d *demo) save(t *testing.T) {
	t.Helper()
	if *demoFile != "" {
		noError(t, os.WriteFile(*demoFile, drawSession(*d), 0o600))
	}
}

// drawSession returns an SVG in which the lines appear one after the other. Without animations, it shows them all.
func drawSession(screen []string) []byte {
	const columns, rowHeight = 104, 20
	var body strings.Builder
	rows, wrap := 0, regexp.MustCompile(fmt.Sprintf(`.{1,%d}(?: |$)|.{%[1]d}`, columns))
	for i, line := range screen {
		color := "#adbac7"
		switch {
		case strings.HasPrefix(line, "$"):
			color = "#ffffff"
		case strings.HasPrefix(line, "#"):
			color = "#6bc46d"
		case strings.HasPrefix(line, "error:"):
			color = "#ff938a"
		}
		for _, row := range wrap.FindAllString(strings.TrimSpace(line), -1) {
			rows++
			fmt.Fprintf(&body, `<text x="16" y="%d" fill="%s" style="animation-delay:%dms">%s</text>`+"\n", 8+rows*rowHeight, color, i*450, html.EscapeString(row))
		}
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="860" height="%[1]d" viewBox="0 0 860 %[1]d" xml:space="preserve">
<style>text{font:13px ui-monospace,Menlo,Consolas,monospace;white-space:pre}@keyframes appear{from{opacity:0}}
@media(prefers-reduced-motion:no-preference){text{animation:appear .2s backwards}}</style>
<rect width="100%%" height="100%%" rx="8" fill="#1a233a"/>
%[2]s</svg>
`, 24+rows*rowHeight, body.String())
}
