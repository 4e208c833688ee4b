package nodes

import (
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
)

const (
	// defaultLogLevelDuration is how long a temporary log level lasts by default, and maxLogLevelDuration is the
	// maximum.
	defaultLogLevelDuration = 10 * time.Minute
	maxLogLevelDuration     = 24 * time.Hour
	// defaultProfileDuration is the default sampling time for a profile or a report.
	defaultProfileDuration = 5 * time.Second

	contentTar     = "application/x-tar"
	contentProfile = "application/octet-stream"
)

// SetLogLevel changes a node's log level temporarily.
func SetLogLevel(rq web.Request) error {
	body := struct {
		Level string `json:"level"`
		For   string `json:"for"`
		Node  string `json:"node"`
	}{For: defaultLogLevelDuration.String()}
	if err := rq.DecodeOptionalBody(&body); err != nil {
		return err
	}
	question := diagnosis.Question{Topic: diagnosis.AboutLogLevel}
	switch body.Level {
	case "debug", "info", "warn", "error":
		question.Level = body.Level
	case "default":
	default:
		return web.InvalidField("level", "level must be debug, info, warn or error, or default for the configured level, not %q", web.Printable([]byte(body.Level)))
	}
	var err error
	if question.Duration, err = time.ParseDuration(body.For); err != nil || question.Duration <= 0 || question.Duration > maxLogLevelDuration {
		return web.InvalidField("for", "for must be a time such as 10m, at most %v, not %q", maxLogLevelDuration, web.Printable([]byte(body.For)))
	}
	answer, err := rq.Inspect(body.Node, question)
	if err != nil {
		return err
	}
	return rq.AnswerJSON(200, answer)
}

// profileQuery reads the query parameters that say which node to profile, and for how long.
func profileQuery(rq web.Request) (node string, span time.Duration, err error) {
	if err := rq.RefuseEmpty("node"); err != nil {
		return "", 0, err
	}
	if node, err = rq.QueryName("node"); err != nil {
		return "", 0, err
	}
	seconds, given, err := rq.QueryCount("seconds")
	if err != nil || !given {
		return node, defaultProfileDuration, err
	}
	if span = time.Duration(seconds) * time.Second; span > diagnosis.MaxProfileDuration {
		return "", 0, web.InvalidField("seconds", "query parameter seconds must be at most %d", int(diagnosis.MaxProfileDuration.Seconds()))
	}
	return node, span, nil
}

// Profile responds with a Go runtime profile of a node.
func Profile(rq web.Request, kind string) error {
	node, span, err := profileQuery(rq)
	if err != nil {
		return err
	}
	if err := diagnosis.CheckProfile(kind, span); err != nil {
		return web.InvalidField("kind", "%v", err)
	}
	return answerFile(rq, contentProfile, node, diagnosis.Question{Topic: diagnosis.AboutProfile, Profile: kind, Duration: span})
}

// Report returns a node's full diagnostic report.
func Report(rq web.Request) error {
	node, span, err := profileQuery(rq)
	if err != nil {
		return err
	}
	return answerFile(rq, contentTar, node, diagnosis.Question{Topic: diagnosis.AboutReport, Duration: span})
}

func answerFile(rq web.Request, kind, node string, question diagnosis.Question) error {
	file, err := rq.Inspect(node, question)
	if err != nil {
		return err
	}
	rq.Ctx.SetContentType(kind)
	rq.Ctx.Response.Header.Set("Cache-Control", "no-store")
	rq.Ctx.Response.SetBodyRaw(file)
	return nil
}
