package webhooks

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// pageEvents and pageBytes limit how many events a webhook reads at once.
	pageEvents = 100
	pageBytes  = 256 << 10
	// firstRetry is the pause after the first failure; it doubles up to maxRetryDelay.
	firstRetry    = time.Second
	maxRetryDelay = time.Minute
	// maxRefusalTime is how long a message that the receiver keeps rejecting is retried, and so delays the later
	// messages.
	maxRefusalTime = 24 * time.Hour
)

// stream sends the events to one webhook, in order.
type stream struct {
	name     string
	settings config.Webhook
	store    Store
	logger   *slog.Logger
	clock    timing
	sender   *sender
	counters counters
	// wake signals that there may be new events.
	wake chan struct{}
	// known is closed once the webhook's starting position (see the field position) is replicated. From then on, any
	// leader will send the events after that position.
	known chan struct{}
	// refusedSince is the time since which the receiver has refused every attempt to send the
	// waiting message. Only run uses it.
	refusedSince time.Time
	// pace spaces out the messages if the webhook posts to a chat. Only the run method uses it.
	pace chatPace

	mu sync.Mutex // guards the fields below
	// position is the sequence of the newest event that no longer needs to be sent.
	position uint64
	status   model.WebhookStatus
	failures int
}

// page is a batch of the events that follow a position.
type page struct {
	messages []message
	// end is the position after the batch, and more is true if further events follow.
	end  uint64
	more bool
}

// run sends events to the webhook until ctx ends.
func (s *stream) run(ctx context.Context) {
	defer s.sender.close()
	if !wait.On(ctx, s.known) {
		return
	}
	for ctx.Err() == nil {
		p, err := s.read(ctx)
		if s.isChat() && len(p.messages) > 0 {
			if !s.clock.pause(ctx, s.pace.delay(s.clock.now())) {
				return
			}
			p, err = s.read(ctx) // now with the rest of the burst
		}
		if err != nil {
			if pause := s.failed(err, 0); !s.clock.pause(ctx, pause) {
				return
			}
			continue
		}
		if !s.send(ctx, p.messages) {
			continue
		}
		s.advance(p.end)
		if p.more {
			continue
		}
		wait.On(ctx, s.wake)
	}
}

func (s *stream) isChat() bool { return s.settings.Format == config.FormatSlack }

// unhealthy returns the clusters that are recorded as not answering.
func (s *stream) unhealthy(ctx context.Context) (names []string, _ error) {
	_, err := s.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		return storage.ListClusterHealth(r, "", func(name string, document []byte) (bool, error) {
			if health, err := model.ParseClusterHealth(document); err == nil && health.Status == model.ClusterUnhealthy {
				names = append(names, name)
			}
			return true, nil
		})
	})
	return names, err
}

// read returns the next messages to send. If events were discarded before they could be sent, it returns only the
// message that reports them as lost. That message can then be rebuilt if more events are lost before the receiver is
// back.
func (s *stream) read(ctx context.Context) (page, error) {
	var events []model.Event
	var documents [][]byte
	after := s.at()
	p := page{end: after}
	var loss *model.Event
	_, err := s.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		newest, err := storage.NewestEvent(r)
		if err != nil {
			return err
		}
		if newest < after { // the state that this position referred to has been replaced
			p.end = newest
			return nil
		}
		seen, size := 0, 0
		// The store keeps all of the newest events, but only some of the older ones. Skip the older ones, because each
		// gap among them would need its own message about lost events.
		q := storage.EventQuery{After: max(after, storage.BeforeNewestEvents(newest))}
		return storage.ListEvents(r, q, func(event model.Event, document []byte) (bool, error) {
			if event.Sequence != p.end+1 && seen == 0 {
				loss, p.end, p.more = &event, event.Sequence-1, true
				return false, nil
			}
			if wants(s.settings, event) {
				events, documents = append(events, event), append(documents, bytes.Clone(document))
				size += len(document)
			}
			seen++
			p.end = event.Sequence
			p.more = !s.isChat() && (seen == pageEvents || size >= pageBytes)
			return !p.more, nil
		})
	})
	if err != nil {
		return p, err
	}
	cluster := s.store.Status().ClusterID
	if loss != nil {
		m, err := newLostEventsMessage(cluster, after+1, p.end, loss.At, "were discarded for newer ones before they could be sent; some may have been for this receiver")
		p.messages = []message{m}
		return p, err
	}
	if s.isChat() && len(events) > 0 {
		away, err := s.unhealthy(ctx)
		p.messages = []message{newDigest(events, away...)}
		return p, err
	}
	for i, event := range events {
		m, err := newMessage(cluster, event, documents[i])
		if err != nil {
			return p, err
		}
		p.messages = append(p.messages, m)
	}
	return p, nil
}

// send reports whether all messages were accepted or given up on. If not, they must be read again.
func (s *stream) send(ctx context.Context, messages []message) bool {
	for _, m := range messages {
		if !s.sendOne(ctx, m) {
			return false
		}
		s.refusedSince = time.Time{}
	}
	return true
}

// sendOne retries until the receiver accepts the message or has refused it for a day. A message that reports lost
// events is tried only once, because more events may be lost before the next attempt.
func (s *stream) sendOne(ctx context.Context, m message) bool {
	for {
		s.begin(m)
		failure := s.sender.post(ctx, m)
		switch {
		case failure == nil:
			s.delivered(m)
			return true
		case ctx.Err() != nil:
			return false
		case !failure.refused:
			s.refusedSince = time.Time{}
		case s.refusedSince.IsZero():
			s.refusedSince = s.clock.now()
		case s.clock.now().Sub(s.refusedSince) >= maxRefusalTime:
			return s.giveUp(ctx, m, failure)
		}
		if pause := s.failed(failure, failure.after); !s.clock.pause(ctx, pause) || m.lost > 0 {
			return false
		}
	}
}

// giveUp skips a message that the receiver has refused for a day, and sends a notice about the lost events instead. If
// the receiver refuses the notice too, the stream still continues with the next event.
func (s *stream) giveUp(ctx context.Context, m message, refusal *failure) bool {
	lost := m.lost + m.events
	news, err := newLostEventsMessage(s.store.Status().ClusterID, m.first, m.sequence, m.at, "could not be sent: this receiver refused for a day")
	for failure := refusal; err == nil && failure != nil; {
		if !s.clock.pause(ctx, s.failed(failure, failure.after)) {
			return false
		}
		if failure = s.sender.post(ctx, news); failure != nil && failure.refused {
			break
		}
	}
	s.logger.Warn("giving up on an event: the receiver refused it for a day", "webhook", s.name, "sequence", m.sequence, "err", refusal)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.position, s.status.WaitingSince, s.status.NextAttempt = m.sequence, nil, nil
	s.status.Lost += lost
	s.counters.lost.Add(int(lost)) //nolint:gosec // a count
	return true
}

// at returns the stream's position in the stored events.
func (s *stream) at() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.position
}

func (s *stream) advance(to uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.position = to
}

// begin records the message that is now being sent.
func (s *stream) begin(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.WaitingSince = new(m.at.UTC())
}

func (s *stream) delivered(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.now().UTC()
	s.position = m.sequence
	s.status.LastDelivered, s.status.WaitingSince, s.status.NextAttempt = &now, nil, nil
	if m.lost > 0 {
		s.counters.lost.Add(int(m.lost)) //nolint:gosec // a count
		s.status.Lost += m.lost
		s.logger.Warn("events were lost: they were discarded for newer ones before the receiver accepted them", "webhook", s.name, "events", m.lost)
	} else {
		s.counters.delivered.Inc()
		s.status.Delivered += m.events
	}
	if s.failures > 0 {
		s.logger.Info("webhook accepts events again", "webhook", s.name, "failures", s.failures)
	}
	s.failures, s.status.Error = 0, ""
}

// failed records why an event was not delivered, and returns the backoff before the next attempt.
func (s *stream) failed(err error, least time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	pause := max(least, wait.Jitter(wait.Backoff(s.failures, firstRetry, maxRetryDelay), 0.2))
	next := s.clock.now().Add(pause).UTC()
	s.status.Error, s.status.NextAttempt = err.Error(), &next
	s.status.Failed++
	s.counters.failed.Inc()
	if s.failures++; s.failures == 1 {
		s.logger.Warn("webhook does not accept events; retrying", "webhook", s.name, "err", err)
	}
	return pause
}

// waiting returns the age of the oldest event that the receiver has not accepted.
func (s *stream) waiting() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.WaitingSince == nil {
		return 0
	}
	return max(0, s.clock.now().Sub(*s.status.WaitingSince))
}

func (s *stream) describe() model.WebhookStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// setBlockedReason records in the status why nothing is being sent yet. An empty reason means that sending starts.
func (s *stream) setBlockedReason(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Error = why
}
