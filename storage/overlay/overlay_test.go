package overlay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/storage"
)

// pairs is a Tx over a map.
type pairs map[string]string

func (p pairs) Get(key []byte) ([]byte, error) {
	if value, ok := p[string(key)]; ok {
		return []byte(value), nil
	}
	return nil, nil
}

func (p pairs) Scan(start, end []byte, fn func(key, value []byte) (bool, error)) error {
	keys := []string{}
	for key := range p {
		if key >= string(start) && (end == nil || key < string(end)) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		if more, err := fn([]byte(key), []byte(p[key])); err != nil || !more {
			return err
		}
	}
	return nil
}

func (p pairs) Put(key, value []byte) error {
	p[string(key)] = string(value)
	return nil
}

func (p pairs) Delete(key []byte) error {
	delete(p, string(key))
	return nil
}

func scanned(t *testing.T, r storage.Reader, start, end []byte, limit int) []string {
	t.Helper()
	got := []string{}
	err := r.Scan(start, end, func(key, value []byte) (bool, error) {
		got = append(got, string(key)+"="+string(value))
		return len(got) != limit, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// An overlay reads as if its writes had been made to the state itself, and the state is unchanged.
func TestOverlayReadsAsIfWritten(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(3, 4))
	key := func() []byte { return fmt.Appendf(nil, "k%02d", rng.IntN(20)) }
	for range 2000 {
		base, model := pairs{}, pairs{}
		for range rng.IntN(12) {
			k := string(key())
			base[k], model[k] = "old", "old"
		}
		before := fmt.Sprint(base)
		o := New(base)
		for i := range rng.IntN(12) {
			k := key()
			if rng.IntN(3) == 0 {
				_ = o.Delete(k)
				delete(model, string(k))
				continue
			}
			value := fmt.Sprint(i)
			_ = o.Put(k, []byte(value))
			model[string(k)] = value
		}
		start, end := key(), key()
		switch rng.IntN(4) {
		case 0:
			start = nil
		case 1:
			end = nil
		}
		limit := rng.IntN(6) - 1
		if diff := cmp.Diff(scanned(t, model, start, end, limit), scanned(t, o, start, end, limit)); diff != "" {
			t.Fatalf("scan of %q to %q, limit %d, of %v with %q (-want +got):\n%s", start, end, limit, base, o.written, diff)
		}
		k := key()
		want, _ := model.Get(k)
		if got, _ := o.Get(k); !bytes.Equal(got, want) {
			t.Fatalf("get %s: %q, want %q", k, got, want)
		}
		if fmt.Sprint(base) != before {
			t.Fatal("the base was changed")
		}
		if err := o.Write(base); err != nil || fmt.Sprint(base) != fmt.Sprint(model) {
			t.Fatalf("written: %v, %v, want %v", base, err, model)
		}
	}
}

func TestOverlayPassesErrorsOn(t *testing.T) {
	t.Parallel()
	o := New(pairs{"a": "1", "c": "3"})
	_ = o.Put([]byte("b"), []byte("2"))
	for _, at := range []string{"a", "b", "c"} {
		err := o.Scan(nil, nil, func(key, _ []byte) (bool, error) {
			if string(key) == at {
				return false, context.Canceled
			}
			return true, nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("error at %s: got %v", at, err)
		}
	}
}

// TestOverlayWithManyKeys writes more keys than fit into one node of the tree, with scans between the writes.
func TestOverlayWithManyKeys(t *testing.T) {
	t.Parallel()
	o, random := New(nil), rand.New(rand.NewPCG(1, 2))
	key := func() string { return strconv.Itoa(random.IntN(768)) }
	for range 1280 {
		if err := o.Put([]byte(key()), []byte("v")); err != nil {
			t.Fatal(err)
		}
		start, end, all := key(), key(), slices.Sorted(maps.Keys(o.written))
		if got := o.keys(nil, nil); !slices.Equal(got, all) {
			t.Fatalf("got the keys %q, want %q", got, all)
		}
		want := slices.DeleteFunc(all, func(k string) bool { return k < start || k >= end })
		if got := o.keys([]byte(start), []byte(end)); !slices.Equal(got, want) {
			t.Fatalf("from %q to %q: got %q, want %q", start, end, got, want)
		}
	}
}
