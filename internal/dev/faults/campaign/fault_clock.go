//go:build linux

package campaign

import (
	"context"
	"errors"
	"time"
)

var clockKinds = []kind{
	{"clock-ahead", "a server's clock jumps ahead", func(ctx context.Context, r *round) (func() error, error) {
		return r.shiftClock(theLeader(ctx, r), time.Duration(1+r.random.IntN(72))*time.Hour)
	}},
	{"clock-behind", "a server's clock jumps back", func(ctx context.Context, r *round) (func() error, error) {
		return r.shiftClock(theLeader(ctx, r), -time.Duration(1+r.random.IntN(72))*time.Hour)
	}},
	{"clocks", "every server has another time", func(_ context.Context, r *round) (func() error, error) {
		var err error
		for _, s := range r.servers {
			err = errors.Join(err, s.setClock(time.Duration(r.random.IntN(7200)-3600)*time.Second))
		}
		return func() error {
			var err error
			for _, s := range r.servers {
				err = errors.Join(err, s.setClock(0))
			}
			return err
		}, err
	}},
}

func (r *round) shiftClock(s *server, by time.Duration) (end func() error, err error) {
	return func() error { return s.setClock(0) }, s.setClock(by)
}
