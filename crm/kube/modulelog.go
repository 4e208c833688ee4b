package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

const (
	// firstLine is printed by every data grid when it starts, at any log level.
	firstLine = "Starting tokio runtime with"
	// loaderTarget is the log target under which a data grid reports failures of modules, at level WARN.
	loaderTarget = "oprc_odgm::wasm_bridge"
	// shardTarget is the log target under which a data grid prints shardOpened for each shard that it opens, at level
	// INFO.
	shardTarget = "oprc_odgm::shard::manager"
	shardOpened = "Successfully created shard"
)

// loadFailure says why a WebAssembly module did not load. The zero value means that all modules loaded.
type loadFailure struct {
	cause string
	// methods are the methods whose module did not load. It is empty if the failure affects all methods.
	methods []string
}

// moduleFailure looks for a failure to load a module in the log of a data grid whose shards are open. It reads the
// start of the log, not the end, because each failed call adds a line. ErrInvalid means that the log does not show
// whether the modules loaded.
func (n *Namespace) moduleFailure(ctx context.Context, p *pod, shards int, bindings []string) (none loadFailure, _ error) {
	lines, whole, err := n.startOfLog(ctx, p, maxLogBytes)
	if err != nil {
		return none, err
	}
	return failureInLog(lines, whole, logFilter(p.Spec.grid()), shards, bindings)
}

// startOfLog returns the first lines of a data grid's log, up to a limit of bytes. whole means that no more follow.
func (n *Namespace) startOfLog(ctx context.Context, p *pod, limit int64) (lines []model.LogLine, whole bool, _ error) {
	body, err := n.raw.Get().AbsPath("/api/v1/namespaces", n.name, "pods", p.Metadata.Name, "log").Param("container", gridContainer).
		Param("timestamps", "true").Param("limitBytes", strconv.FormatInt(limit, 10)).Stream(ctx)
	if err != nil {
		return nil, false, n.failed("get", podLogs, err)
	}
	defer body.Close()
	start := &io.LimitedReader{R: body, N: limit}
	lines, _, err = readLog(start, LogRequest{Tail: math.MaxInt})
	return lines, start.N > 0, n.failed("get", podLogs, err)
}

// failureInLog looks for a failure to load a module in the first lines of a data grid's log. whole means that lines is
// the entire log. Each shard tries once to load the module of each route. There is a route for each of the class's
// methods (bindings), and the CRM adds one for each function. If the class has bindings, only failures of their routes
// count.
func failureInLog(lines []model.LogLine, whole bool, filter string, shards int, bindings []string) (failure loadFailure, err error) {
	began, opened := false, 0
	for _, line := range lines {
		if opened == shards && opened > 0 {
			break // nothing loads any more, and methods can print any line
		}
		switch e := parseEntry(line.Text); {
		case e.Target == loaderTarget && e.Level == "WARN":
			switch cause, route := e.failure(), e.Fields.Route; {
			case cause == "":
			case route == "":
				return loadFailure{cause: cause}, nil
			case len(bindings) == 0 || slices.Contains(bindings, route):
				failure = loadFailure{cmp.Or(failure.cause, cause), append(failure.methods, shorten(route))}
			}
		case e.Target == shardTarget && strings.HasPrefix(e.Fields.Message, shardOpened):
			opened++
		case strings.HasPrefix(line.Text, firstLine):
			began = true
		}
	}
	switch {
	case failure.cause != "":
		failure.methods = slices.Compact(slices.Sorted(slices.Values(failure.methods)))
	case !showsWarnings(filter):
		return failure, invalid("the data grid logs no warnings; see odgm.log")
	case !began:
		return failure, invalid("the start of the data grid's log is gone")
	case !whole && opened < shards:
		return failure, invalid("the data grid's log is too long")
	}
	return failure, nil
}

// entry is a line of a data grid's log, as it is written with ODGM_LOG_FORMAT=json.
type entry struct {
	Level, Target string
	Fields        struct {
		Message, URL, Error string
		Route               string `json:"fn_id"`
	}
}

// These patterns parse the text format of the log. A line has the time, the level, spans, the target, the file, the
// message and the fields. Callers and methods can put any text into the log, so the patterns are anchored, and only the
// first word with "::" counts as the target.
var (
	textEntry  = regexp.MustCompile(`^\S+ +([A-Z]+) (?:\S+: )*?(\w+::\S+): (?:\S+: )?(.*)`)
	textFields = regexp.MustCompile(`^(.*?) fn_id=(.*?) url=(.*?) error=(.*)`)
)

// parseEntry parses a log line in JSON or text format, from which color codes have been removed. For any other text it
// returns the zero value.
func parseEntry(text string) (e entry) {
	if strings.HasPrefix(text, "{") && json.Unmarshal([]byte(text), &e) == nil {
		return e
	}
	if m := textEntry.FindStringSubmatch(text); m != nil {
		e.Level, e.Target, e.Fields.Message = m[1], m[2], m[3]
	}
	if m := textFields.FindStringSubmatch(e.Fields.Message); m != nil {
		e.Fields.Message, e.Fields.Route, e.Fields.URL, e.Fields.Error = m[1], m[2], m[3], m[4]
	}
	return e
}

// failure returns the message for users about a warning of the module loader, or "" if modules work despite the
// warning.
func (e entry) failure() string {
	f := e.Fields
	switch {
	case f.Message == "Failed to load WASM module":
		// Most causes repeat the module's URL. Remove it, because the message already names it.
		cause := strings.NewReplacer("failed to fetch WASM module from "+f.URL, "the data grid can't connect to it",
			" fetching WASM module from "+f.URL, "", " from "+f.URL, "").Replace(f.Error)
		text := "module " + shorten(oneLine(f.URL)) + " did not load: " + shorten(oneLine(cause))
		if strings.Contains(f.URL, "/api/v1/artifacts/") && strings.HasPrefix(f.Error, "failed to fetch") {
			text += " (the nodes' setting scripts.artifact_base_url chooses that address)"
		}
		return text
	case strings.HasPrefix(f.Message, "Failed to create"), strings.HasPrefix(f.Message, "wasm:// route missing"):
		return "the modules did not load: " + shorten(oneLine(f.Message))
	}
	return ""
}

// logFilter returns the log level filter of a data grid's container, from RUST_LOG or else ODGM_LOG.
func logFilter(c *container) string {
	general, _ := c.variable("RUST_LOG")
	own, set := c.variable("ODGM_LOG")
	if !set {
		own = "info"
	}
	return cmp.Or(general, own)
}

// showsWarnings reports whether a filter, such as "error,oprc_odgm=info", passes the warnings of
// loaderTarget. The directive with the longest target decides.
func showsWarnings(filter string) (shows bool) {
	levels := []string{"off", "0", "error", "1", "warn", "2", "info", "3", "debug", "4", "trace", "5"}
	longest := 0
	for directive := range strings.SplitSeq(filter, ",") {
		target, level, both := strings.Cut(strings.TrimSpace(directive), "=")
		switch {
		case both, target == "":
		case slices.Contains(levels, strings.ToLower(target)):
			target, level = "", target
		default:
			level = "trace"
		}
		if rank := slices.Index(levels, strings.ToLower(level)); rank >= 0 && strings.HasPrefix(loaderTarget, target) && len(target) >= longest {
			shows, longest = rank >= slices.Index(levels, "warn"), len(target)
		}
	}
	return shows
}
