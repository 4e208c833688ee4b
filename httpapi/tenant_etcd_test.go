//go:build !quick

package httpapi

import (
	"log/slog"
	"testing"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage/etcd"
)

func overEtcd(t *testing.T, test func(t *testing.T, w *tenants)) {
	t.Run("etcd", func(t *testing.T) {
		t.Parallel()
		cfg := etcd.DefaultConfig()
		cfg.Endpoints = testetcd.Start(t, 1).Endpoints()
		store, err := etcd.Open(t.Context(), cfg, etcd.Deps{Machine: fsm.NewMachine(), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		test(t, newTenants(t, func(d *Deps) { d.Store = store }))
	})
}
