package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/oprc/oprc-pm/model"
)

// Rehearsal is a change that is tried on a simulated copy of the platform.
type Rehearsal struct {
	// Text is the manifest to apply. It may be empty.
	Text []byte
	// Lose lists the clusters that stop responding afterwards.
	Lose []string
	// Force and TakeOver mean the same as for an apply.
	Force, TakeOver bool
}

const (
	// rehearsalTime is the timeout for a rehearsal.
	rehearsalTime = 10 * time.Minute
	// rehearsalPulse is how often the server writes to the client during a rehearsal. This shows
	// proxies that a response is coming, and lets the server notice a client that has gone.
	rehearsalPulse = time.Second
)

var errRehearsalTime = fmt.Errorf("it took more than %v; oprc-pm rehearse has no time limit", rehearsalTime)

// handleRehearse responds with the effect of a change, and of losing clusters after it. Input that
// is obviously wrong is refused immediately. The response is JSON, preceded by any number of line
// breaks.
func (s *Server) handleRehearse(rq request) error {
	lose, err := rq.queryName("lose")
	if err != nil {
		return err
	}
	r := Rehearsal{}
	if len(bytes.TrimSpace(rq.ctx.PostBody())) > 0 || lose == "" {
		var turn turn
		defer turn.end()
		a, err := rq.readApplication(&turn)
		if err != nil {
			return err
		}
		if _, err := rq.predict(a); err != nil {
			return err
		}
		r = Rehearsal{Text: bytes.Clone(rq.ctx.PostBody()), Force: a.force, TakeOver: a.takeOver}
	}
	if lose != "" {
		if _, known := s.deps.Clusters.Cluster(lose); !known {
			return invalidField("lose", "cluster %q does not exist", lose)
		}
		r.Lose = []string{lose}
	}
	if s.deps.Rehearse == nil {
		return model.Errorf(model.CodeUnavailable, "this node cannot rehearse; oprc-pm rehearse can, on any machine")
	}
	if !s.rehearsing.TryLock() {
		return model.Errorf(model.CodeUnavailable, "this node is rehearsing another change; try again in a minute")
	}
	ctx, cancel := context.WithCancel(s.watches.ctx) // shutdown cancels this before it waits for requests
	ctx, timeOut := context.WithTimeoutCause(ctx, rehearsalTime, errRehearsalTime)
	stream := &rehearsalStream{
		conn: rq.ctx.Conn(), patience: s.cfg.WriteTimeout, cancel: cancel, pulse: time.NewTicker(rehearsalPulse), done: make(chan []byte, 1),
	}
	id := rq.id()
	go func() { // ends with the stream
		defer s.rehearsing.Unlock()
		defer timeOut()
		report, err := s.deps.Rehearse(ctx, r)
		if err != nil {
			report = rehearsalFailure(err, id)
		}
		stream.done <- report
	}()
	rq.ctx.SetContentType(contentJSON)
	return rq.answerStream(stream)
}

// rehearsalFailure encodes an error in place of the report, because the response status has already
// been sent.
func rehearsalFailure(err error, requestID string) []byte {
	e := asModelError(err)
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

// rehearsalStream is the body of a response that is not ready yet.
type rehearsalStream struct {
	conn interface {
		SetWriteDeadline(t time.Time) error
	}
	patience time.Duration
	cancel   context.CancelFunc
	pulse    *time.Ticker
	// done receives the report, and rest is its unread part.
	done  chan []byte
	rest  []byte
	ended bool
}

// Read implements io.Reader.
func (s *rehearsalStream) Read(p []byte) (int, error) {
	if err := s.conn.SetWriteDeadline(time.Now().Add(s.patience)); err != nil {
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
