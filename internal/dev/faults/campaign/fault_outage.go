//go:build linux

package campaign

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
	"github.com/oprc/oprc-pm/internal/wait"
)

// outageLength is the least time for which an outage lasts. The other faults end too soon for a check of the health.
const outageLength = healthLimit + healthTimeout + 2*healthGrace

// outageKinds stop all writes for a long time. storeOutageKinds do so if the state is in etcd.
var (
	outageKinds = []kind{
		{"outage-kill", "most servers stay dead", outage(func(r *round) (func() error, error) {
			return killAll(r, len(r.servers)/2+1), nil
		})},
		{"outage-cut", "no server reaches another one for long", outage(func(r *round) (func() error, error) {
			return r.links(everywhere, cut), nil
		})},
		{"outage-full", "most disks stay full", outage(ofMostDisks(func(d *disk.Disk) (func() error, error) {
			return d.UndoFill, d.Fill(0)
		}))},
		{"outage-hang", "most disks take no changes for long", outage(ofMostDisks(func(d *disk.Disk) (func() error, error) {
			d.Add(disk.Fault{Ops: changes, Hang: true})
			return func() error { d.Heal(); return nil }, nil
		}))},
	}
	storeOutageKinds = []kind{
		{"outage-etcd", "no member of etcd reaches another one for long", outage(func(r *round) (func() error, error) {
			return endAll(r.between(r.etcd[0], r.etcd, cut, cut), r.between(r.etcd[1], r.etcd, cut, cut)), nil
		})},
	}
)

// outage returns a fault that lasts at least outageLength.
func outage(begin func(*round) (end func() error, err error)) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		end, err := begin(r)
		if err == nil {
			wait.For(ctx, outageLength)
		}
		return end, err
	}
}

// ofMostDisks returns a fault of the disks of a random majority of the servers.
func ofMostDisks(strike func(*disk.Disk) (end func() error, err error)) func(*round) (func() error, error) {
	return func(r *round) (_ func() error, failed error) {
		var ends []func() error
		for _, i := range r.random.Perm(len(r.servers))[:len(r.servers)/2+1] {
			end, err := strike(r.servers[i].disk)
			ends, failed = append(ends, end), errors.Join(failed, err)
		}
		return endAll(ends...), failed
	}
}

func endAll(ends ...func() error) func() error {
	return func() (err error) {
		for _, end := range ends {
			err = errors.Join(err, end())
		}
		return err
	}
}
