package model

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// unchecked takes every value, so that what is bound is compared whatever it holds.
func unchecked[T any](*checker, *T) {}

// compareDecoders fails the test unless the fast path either declines data or returns the same as
// the careful path. It reports whether the fast path accepted data.
func compareDecoders[T any](t *testing.T, data []byte, check func(*checker, *T)) bool {
	t.Helper()
	sent := bytes.Clone(data)
	for _, check := range []func(*checker, *T){unchecked[T], check} {
		want, unknown, err := decodeCarefully(data, JSON, check)
		var got T
		if !decodeFast(data, &got, check) {
			continue
		}
		if err != nil || unknown != nil {
			t.Fatalf("taken, but the careful path has unknown %v, error %v for %s", unknown, err, data)
		}
		clear(data) // which the result must not notice
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("unexpected value of %s (-want +got):\n%s", sent, cmp.Diff(want, got))
		}
		copy(data, sent)
	}
	public, unknown, err := decodeOne(data, JSON, check)
	want, wantUnknown, wantErr := decodeCarefully(data, JSON, check)
	if !reflect.DeepEqual(public, want) || !reflect.DeepEqual(unknown, wantUnknown) || !sameError(err, wantErr) {
		t.Fatalf("got %+v, unknown %v, error %v, want %+v, %v, %v for %s", public, unknown, err, want, wantUnknown, wantErr, data)
	}
	var got T
	return decodeFast(data, &got, unchecked[T])
}

// sameError compares errors with all their problems.
func sameError(a, b error) bool {
	var x, y *Error
	if !errors.As(a, &x) || !errors.As(b, &y) {
		return a == nil && b == nil
	}
	return x.Code == y.Code && x.Message == y.Message && slices.Equal(x.Problems, y.Problems)
}

// compareAll compares the decoders of all types and counts those that accepted the data.
func compareAll(t *testing.T, data []byte) (taken int) {
	t.Helper()
	return btoi(compareDecoders(t, data, checkPackage)) +
		btoi(compareDecoders(t, data, checkDeployment)) +
		btoi(compareDecoders(t, data, checkRuntimeState))
}

var fastTypes = []reflect.Type{reflect.TypeFor[Package](), reflect.TypeFor[Deployment](), reflect.TypeFor[RuntimeState]()}

func TestFastAgrees(t *testing.T) {
	t.Parallel()
	for _, of := range fastTypes {
		for _, faults := range []int{0, 300, 100} {
			t.Run(fmt.Sprintf("%s_%d", of.Name(), faults), func(t *testing.T) {
				t.Parallel()
				m := documentMaker{random: rand.New(rand.NewPCG(7, uint64(faults))), faults: faults}
				taken := 0
				for range 600 {
					taken += compareAll(t, []byte(m.document(of)))
				}
				if taken < 10 {
					t.Errorf("the fast path took %d documents of 600: it is not tested", taken)
				}
			})
		}
	}
}

// The fast path fully handles the documents that people write.
func TestFastTakesExamples(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../deploy/examples/*.yml")
	if err != nil || len(files) < 4 {
		t.Fatalf("got %d examples, %v", len(files), err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		manifests, err := DecodeManifests(data, YAML)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range manifests {
			if m.Package != nil {
				line, err := EncodePackage(*m.Package)
				wantTaken(t, line, err, checkPackage)
			}
			for _, d := range m.Deployments {
				line, err := EncodeDeployment(d)
				wantTaken(t, line, err, checkDeployment)
			}
		}
	}
}

// wantTaken fails the test unless the fast path takes a document as it is stored.
func wantTaken[T any](t *testing.T, line []byte, err error, check func(*checker, *T)) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	const system = `{"resource_version":7,"generation":2,"created_at":"2026-01-02T03:04:05Z","updated_at":"2026-01-02T03:04:05Z",` + "\n"
	var v T
	if data := system + string(line) + "}"; !decodeFast([]byte(data), &v, check) {
		t.Errorf("not taken: %s", data)
	}
}

// Input at a limit is accepted or declined, never truncated.
func TestFastAtTheLimits(t *testing.T) {
	t.Parallel()
	list := func(count int, element string) string {
		return "[" + strings.TrimSuffix(strings.Repeat(element+",", count), ",") + "]"
	}
	for name, tt := range map[string]struct {
		body  string
		taken bool
	}{
		"items":         {`{"dependencies":` + list(decode.MaxItems, `"a"`) + `}`, true},
		"items_more":    {`{"dependencies":` + list(decode.MaxItems+1, `"a"`) + `}`, false},
		"ignored_items": {`{"generation":` + list(decode.MaxItems+1, `0`) + `}`, true},
		"bytes":         {`{"name":"` + strings.Repeat("x", maxFastBytes-len(`{"name":""}`)) + `"}`, true},
		"bytes_more":    {`{"name":"` + strings.Repeat("x", maxFastBytes-len(`{"name":""}`)+1) + `"}`, false},
		"values":        {`{"generation":` + list(decode.MaxValues-16, "0") + `}`, true},
		"port":          {`{"functions":[{"provision_config":{"port":65535}}]}`, true},
		"port_more":     {`{"functions":[{"provision_config":{"port":65536}}]}`, false},
		"nothing":       {``, false},
		"second":        {`{}{}`, false},
		"escaped_name":  {`{"\u006eame":"a"}`, false},
		"unknown":       {`{"color":1}`, false},
		"twice":         {`{"name":"a","name":"a"}`, false},
		"map_twice":     {`{"functions":[{"config":{"a":"1","a":"2"}}]}`, false},
		"numbers_twice": {`{"deployments":[{"odgm":{"env_node_ids":{"a":[1],"a":[2]}}}]}`, false},
		"skipped":       {`{"generation":` + strings.Repeat("[", decode.MaxSkipped) + strings.Repeat("]", decode.MaxSkipped) + `}`, true},
		"skipped_deep":  {`{"generation":` + strings.Repeat("[", decode.MaxDepth) + strings.Repeat("]", decode.MaxDepth) + `}`, false},
		"zero_byte":     {"{}\x00", false},
		"comma":         {`{"name":"a",}`, false},
		"list_comma":    {`{"dependencies":["a",]}`, false},
		"no_utf8":       {"{\"name\":\"\xff\"}", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := compareDecoders(t, []byte(tt.body), checkPackage); got != tt.taken {
				t.Errorf("got taken %v, want %v", got, tt.taken)
			}
		})
	}
}

func TestPlainEnd(t *testing.T) {
	t.Parallel()
	// Every byte at every place of a word, and behind every other byte.
	for c := range 256 {
		want := c < ' ' || c == '"' || c == '\\'
		for at := range 17 {
			for _, around := range []string{"a", "\x7f", "\x80", "\xff", " ", "!", "#", "[", "]"} {
				text := strings.Repeat(around, at) + string([]byte{byte(c)}) + strings.Repeat(around, 17-at)
				end := len(text)
				if want {
					end = at
				}
				if got := decode.PlainEnd(text, 0); got != end {
					t.Fatalf("%q: got %d, want %d", text, got, end)
				}
			}
		}
	}
}

// A put of a package must not become slow by accident.
func TestFastAllocations(t *testing.T) {
	data := []byte(`{"name":"p","version":"1","metadata":{"tags":["a","b"]},"dependencies":["q"],
		"classes":[{"key":"C","state_spec":{"persistent":true},"function_bindings":[{"name":"f","function_key":"f","access_modifier":"PUBLIC"}]}],
		"functions":[{"key":"f","provision_config":{"container_image":"i","cpu_request":"1"},"config":{"A":"1"}}]}`)
	// The text, its optional texts, five lists, two objects, a map and the result are
	// 16. The race detector drops some of what is pooled.
	const most = 22
	if got := testing.AllocsPerRun(100, func() { _, _, _ = DecodePackage(data, JSON) }); got > most {
		t.Errorf("decode: got %.1f allocations, want at most %d", got, most)
	}
}

func FuzzFastAgrees(f *testing.F) {
	for seed := range uint64(20) {
		m := documentMaker{random: rand.New(rand.NewPCG(seed, 1)), faults: 50}
		for i, of := range fastTypes {
			f.Add(seed, uint8(i), []byte(m.document(of)))
		}
	}
	f.Fuzz(func(t *testing.T, seed uint64, kind uint8, data []byte) {
		compareAll(t, data)
		m := documentMaker{random: rand.New(rand.NewPCG(seed, uint64(kind))), faults: int(kind)}
		compareAll(t, []byte(m.document(fastTypes[int(kind)%len(fastTypes)])))
	})
}
