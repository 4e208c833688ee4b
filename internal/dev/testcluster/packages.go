package testcluster

import (
	"context"
	"testing"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

// Put returns a command that stores a small package, with value as the package's version.
func Put(name, value string) storage.PutPackage { return storagetest.PutRegister(name, value) }

// Get returns the value that Put stored, or "" if there is none.
func Get(ctx context.Context, s storage.Store, name string, opts storage.ReadOptions) (string, error) {
	return storagetest.GetRegister(ctx, s, name, opts)
}

// MustPut writes a package through a node, and fails the test on error.
func MustPut(t testing.TB, n storage.Store, name, value string) storage.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	res, err := n.Apply(ctx, storage.Request{Command: Put(name, value)})
	if err != nil {
		t.Fatalf("put %s=%s: %v", name, value, err)
	}
	return res
}

// WantValue reads a package through a node, and fails the test unless its value is want.
func WantValue(t testing.TB, n storage.Store, opts storage.ReadOptions, name, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	got, err := Get(ctx, n, name, opts)
	if err != nil {
		t.Fatalf("get %s: %v", name, err)
	}
	if got != want {
		t.Errorf("value of %s = %q, want %q", name, got, want)
	}
}
