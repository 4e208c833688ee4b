package objects

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// progressPace is how often the line of showProgress is redrawn.
const progressPace = 250 * time.Millisecond

// showProgress keeps one line on standard error up to date, if that is a terminal. The line has the
// time too, because a data grid can be silent for minutes. text runs on another goroutine. end erases
// the line; print nothing before it.
func (p commands) showProgress(text func() string) (end func()) {
	if !p.Terminal(p.Err) {
		return func() {}
	}
	const eraseRest = "\x1b[K"
	out, begun := cli.Unescaping(p.Err), p.Now()
	draw := func() { fmt.Fprintf(out, "\r%s, %s%s", text(), cli.HumanDuration(p.Now().Sub(begun)), eraseRest) }
	draw() // before the work begins, however late the goroutine starts
	stop := cli.Every(progressPace, draw)
	return func() {
		stop()
		fmt.Fprint(out, "\r"+eraseRest)
	}
}
