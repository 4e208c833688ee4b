package httpapi

import (
	"time"

	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/model"
)

const (
	// borrowed is the default duration of a temporary log level, and longestBorrowed is the
	// maximum.
	borrowed        = 10 * time.Minute
	longestBorrowed = 24 * time.Hour
	// profiled is the default sampling time for a profile or a report.
	profiled = 5 * time.Second
	// inspectPatience is the extra time that a node gets beyond that.
	inspectPatience = 30 * time.Second

	contentTar     = "application/x-tar"
	contentProfile = "application/octet-stream"
)

// inspect asks a node a question about itself: the node named in the request, or else this one.
func (rq request) inspect(node string, question diagnosis.Question) ([]byte, error) {
	if rq.s.deps.Inspect == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node does not support diagnostics")
	}
	patience := inspectPatience
	if question.About != diagnosis.AboutLogLevel {
		patience += question.For
	}
	ctx := rq.deadline(patience)
	defer ctx.release()
	return rq.s.deps.Inspect(ctx, node, question)
}

// handleLogLevel changes a node's log level temporarily.
func (s *Server) handleLogLevel(rq request) error {
	body := struct {
		Level string `json:"level"`
		For   string `json:"for"`
		Node  string `json:"node"`
	}{For: borrowed.String()}
	if err := rq.smallBody(&body); err != nil {
		return err
	}
	question := diagnosis.Question{About: diagnosis.AboutLogLevel}
	switch body.Level {
	case "debug", "info", "warn", "error":
		question.Level = body.Level
	case "default":
	default:
		return invalidField("level", "level must be debug, info, warn or error, or default for the configured level, not %q", printable([]byte(body.Level)))
	}
	var err error
	if question.For, err = time.ParseDuration(body.For); err != nil || question.For <= 0 || question.For > longestBorrowed {
		return invalidField("for", "for must be a time such as 10m, at most %v, not %q", longestBorrowed, printable([]byte(body.For)))
	}
	answer, err := rq.inspect(body.Node, question)
	if err != nil {
		return err
	}
	return rq.answerJSON(200, answer)
}

// looked reads which node to inspect, and for how long.
func (rq request) looked() (node string, span time.Duration, err error) {
	if err := rq.refuseEmpty("node"); err != nil {
		return "", 0, err
	}
	if node, err = rq.queryName("node"); err != nil {
		return "", 0, err
	}
	seconds, given, err := rq.queryCount("seconds")
	if err != nil || !given {
		return node, profiled, err
	}
	if span = time.Duration(seconds) * time.Second; span > diagnosis.MostProfiled {
		return "", 0, invalidField("seconds", "query parameter seconds must be at most %d", int(diagnosis.MostProfiled.Seconds()))
	}
	return node, span, nil
}

// handleProfile returns a profile of a node.
func (s *Server) handleProfile(rq request) error {
	kind, err := rq.pathParam("kind")
	if err != nil {
		return err
	}
	node, span, err := rq.looked()
	if err != nil {
		return err
	}
	if err := diagnosis.CheckProfile(kind, span); err != nil {
		return invalidField("kind", "%v", err)
	}
	return rq.answerFile(contentProfile, node, diagnosis.Question{About: diagnosis.AboutProfile, Profile: kind, For: span})
}

// handleReport returns a node's full diagnostic report.
func (s *Server) handleReport(rq request) error {
	node, span, err := rq.looked()
	if err != nil {
		return err
	}
	return rq.answerFile(contentTar, node, diagnosis.Question{About: diagnosis.AboutReport, For: span})
}

func (rq request) answerFile(kind, node string, question diagnosis.Question) error {
	file, err := rq.inspect(node, question)
	if err != nil {
		return err
	}
	rq.ctx.SetContentType(kind)
	rq.ctx.Response.Header.Set("Cache-Control", "no-store")
	rq.ctx.Response.SetBodyRaw(file)
	return nil
}
