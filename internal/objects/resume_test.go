package objects_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

var errCut = model.Errorf(model.CodeClusterUnavailable, "the connection to the data grid ended")

// shortLived is a connection to a shard that ends after some calls. The last of them take effect, but get no answer.
type shortLived struct {
	objects.Shard
	left atomic.Int64
}

func liveFor(calls int64, shard objects.Shard) objects.Shard {
	s := &shortLived{Shard: shard}
	s.left.Store(calls)
	return s
}

func (s *shortLived) end(err error) error {
	if s.left.Add(-1) < 0 {
		return errCut
	}
	return err
}

func (s *shortLived) List(ctx context.Context, prefix string, cursor []byte, limit int) ([]model.ObjectSummary, []byte, error) {
	page, next, err := s.Shard.List(ctx, prefix, cursor, limit)
	return page, next, s.end(err)
}

func (s *shortLived) Get(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
	o, found, err := s.Shard.Get(ctx, id, maxBytes)
	return o, found, s.end(err)
}

func (s *shortLived) Set(ctx context.Context, o model.Object) error {
	return s.end(s.Shard.Set(ctx, o))
}

func (*shortLived) Close() {}

// Fault: each connection ends after 200 calls.
// Expected: an import and an export of 1,200 objects are whole.
func TestATransferOutlastsItsConnections(t *testing.T) {
	t.Parallel()
	g, want := newDataGrid(t), numbered(1200)
	shard := objects.NewReconnectingShard(liveFor(0, g.Shard), func(context.Context) (objects.Shard, error) { return liveFor(200, g.Shard), nil })
	if result, err := objects.Import(t.Context(), shard, want, false); err != nil || result.Written != len(want) {
		t.Fatalf("got %+v, %v", result, err)
	}
	got, err := exportOf(t.Context(), shard)
	g.must(err)
	wantSameObjects(t, got, want)
}

// cutOff is a shard whose connection has ended.
type cutOff struct{ objects.Shard }

func (cutOff) Set(context.Context, model.Object) error { return errCut }

// Fault: the site stays away, or its data grid has restarted meanwhile.
// Expected: all waiting calls end after one minute together, or at once.
func TestResumingEnds(t *testing.T) {
	t.Parallel()
	for want, cause := range map[time.Duration]error{time.Minute: errCut, 0: model.Errorf(model.CodeConflict, "restarted")} {
		synctest.Test(t, func(t *testing.T) {
			shard := objects.NewReconnectingShard(cutOff{}, func(context.Context) (objects.Shard, error) { return nil, cause })
			began, ended := time.Now(), make(chan error)
			for range 16 {
				go func() { ended <- shard.Set(t.Context(), model.Object{}) }()
			}
			for range 16 {
				if err := <-ended; model.CodeOf(err) != model.CodeOf(cause) || time.Since(began) != want {
					t.Errorf("got %v after %v, want %v after %v", err, time.Since(began), cause, want)
				}
			}
		})
	}
}
