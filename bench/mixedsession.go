package bench

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// mixLatency holds the read and write latencies of one turn separately.
type mixLatency struct {
	mu            sync.Mutex // guards what follows
	reads, writes Histogram
}

// take returns the measurements and resets them.
func (l *mixLatency) take() (reads, writes Histogram) {
	l.mu.Lock()
	defer l.mu.Unlock()
	reads, writes = l.reads, l.writes
	l.reads, l.writes = Histogram{}, Histogram{}
	return reads, writes
}

// mixedSession is a client that mostly reads and sometimes writes, one at a time.
type mixedSession struct {
	read, write  Session
	random       *rand.Rand
	writePercent int
	// from is when the warm-up ends.
	from time.Time
	// reads and writes hold this client's latencies; all holds those of the whole turn.
	reads, writes Histogram
	all           *mixLatency
}

// Do implements Session.
func (s *mixedSession) Do(ctx context.Context, began time.Time) error {
	session, latency := s.read, &s.reads
	if s.random.IntN(100) < s.writePercent {
		session, latency = s.write, &s.writes
	}
	if err := session.Do(ctx, began); err != nil {
		return err
	}
	if !began.Before(s.from) {
		latency.Record(time.Since(began))
	}
	return nil
}

// Close implements Session.
func (s *mixedSession) Close() {
	s.read.Close()
	s.write.Close()
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	s.all.reads.Merge(&s.reads)
	s.all.writes.Merge(&s.writes)
}
