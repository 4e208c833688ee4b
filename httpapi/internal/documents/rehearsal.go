package documents

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

const (
	// rehearsalTime is the timeout for a rehearsal, which is a simulation of a change.
	rehearsalTime = 10 * time.Minute
	// rehearsalPulse is how often the server writes to the client during a rehearsal. This shows
	// proxies that a response is coming, and lets the server notice a client that has gone.
	rehearsalPulse = time.Second
)

var errRehearsalTime = fmt.Errorf("it took more than %v; oprc-pm rehearse has no time limit", rehearsalTime)

// Rehearse simulates a change, and optionally the loss of a cluster after it, and responds with a report. Input that is
// obviously wrong is refused immediately. The response is JSON, preceded by any number of line breaks.
func (h *Handlers) Rehearse(rq web.Request) error {
	lose, err := rq.QueryName("lose")
	if err != nil {
		return err
	}
	r := web.Rehearsal{}
	if len(bytes.TrimSpace(rq.Ctx.PostBody())) > 0 || lose == "" {
		var turn web.DecodeSlot
		defer turn.Release()
		a, err := readApplyRequest(rq, &turn)
		if err != nil {
			return err
		}
		if a.isBatch {
			return web.InvalidField("body", "must be the text of a manifest")
		}
		if _, err := predict(rq, a); err != nil {
			return err
		}
		if err := web.AllowedMistakes(rq).Refuse(model.CodeInvalid, manifest.MisspelledFields(a.unknown)...); err != nil {
			return err
		}
		r = web.Rehearsal{Text: bytes.Clone(rq.Ctx.PostBody()), Force: a.force, TakeOver: a.takeOver, Allowed: web.AllowedMistakes(rq)}
	}
	if lose != "" {
		if _, known := rq.Node.Clusters.Cluster(lose); !known {
			return web.InvalidField("lose", "cluster %q does not exist", lose)
		}
		r.Lose = []string{lose}
	}
	if rq.Node.Rehearse == nil {
		return model.Errorf(model.CodeUnavailable, "this node cannot rehearse; oprc-pm rehearse can, on any machine")
	}
	if !h.rehearsing.TryLock() {
		return model.Errorf(model.CodeUnavailable, "this node is rehearsing another change; try again in a minute")
	}
	ctx, cancel := context.WithCancel(rq.Node.Closing) // shutdown cancels this before it waits for requests
	ctx, timeOut := context.WithTimeoutCause(ctx, rehearsalTime, errRehearsalTime)
	stream := &rehearsalStream{
		conn: rq.Ctx.Conn(), writeTimeout: rq.Node.Config.WriteTimeout, cancel: cancel, pulse: time.NewTicker(rehearsalPulse), done: make(chan []byte, 1),
	}
	id := rq.ID()
	go func() { // ends with the stream
		defer h.rehearsing.Unlock()
		defer timeOut()
		report, err := rq.Node.Rehearse(ctx, r)
		if err != nil {
			report = rehearsalFailure(err, id)
		}
		stream.done <- report
	}()
	rq.Ctx.SetContentType(web.ContentTypeJSON)
	return rq.AnswerStream(stream)
}

// rehearsalFailure encodes an error in place of the report, because the response status has already
// been sent.
func rehearsalFailure(err error, requestID string) []byte {
	e := web.AsModelError(err)
	if errors.Is(err, errRehearsalTime) {
		e = model.Errorf(model.CodeUnavailable, "the rehearsal was stopped: %v", err)
	}
	text, err := json.Marshal(struct {
		Error     string     `json:"error"`
		Code      model.Code `json:"code"`
		RequestID string     `json:"request_id"`
	}{e.Message, e.Code, requestID})
	if err != nil {
		return []byte(`{"error":"the rehearsal failed","code":"internal"}`)
	}
	return append(text, '\n')
}

// rehearsalStream is a response body that sends line breaks until the rehearsal's report is ready, and then the report.
type rehearsalStream struct {
	conn interface {
		SetWriteDeadline(t time.Time) error
	}
	writeTimeout time.Duration
	cancel       context.CancelFunc
	pulse        *time.Ticker
	// done receives the report, and rest is its unread part.
	done  chan []byte
	rest  []byte
	ended bool
}

// Read implements io.Reader.
func (s *rehearsalStream) Read(p []byte) (int, error) {
	if err := s.conn.SetWriteDeadline(time.Now().Add(s.writeTimeout)); err != nil {
		return 0, err
	}
	if !s.ended {
		select {
		case s.rest = <-s.done:
			s.ended = true
		case <-s.pulse.C:
			p[0] = '\n'
			return 1, nil
		}
	}
	if len(s.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// Close stops the rehearsal and waits for it.
func (s *rehearsalStream) Close() error {
	s.cancel()
	s.pulse.Stop()
	if !s.ended {
		<-s.done
		s.ended = true
	}
	return nil
}
