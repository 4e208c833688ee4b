package model

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	t.Parallel()
	fields := []string{"key", "container_image", "wasm_module_url", "port", "target_envs", "min_scale", "max_scale"}
	for word, want := range map[string]string{
		"container_imgae":       "container_image",
		"containerImage":        "container_image",
		"wasmModuleUrl":         "wasm_module_url",
		"target_env":            "target_envs",
		"prot":                  "port",
		"man_scale":             "min_scale", // as near as max_scale, and before it
		"image":                 "",
		"colour":                "",
		"":                      "",
		strings.Repeat("x", 70): "",
	} {
		if got := Nearest(word, fields); got != want {
			t.Errorf("%q: got %q, want %q", word, got, want)
		}
	}
	if got := Nearest("key", nil); got != "" {
		t.Errorf("of none: got %q", got)
	}
}

func TestKnownNames(t *testing.T) {
	t.Parallel()
	if got, want := KnownNames("edge-cc", []string{"core", "edge-a", "edge-c"}), "edge-c, edge-a, core"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	many := make([]string, 30)
	for i := range many {
		many[i] = strings.Repeat("x", i+10)
	}
	if got, want := KnownNames("xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", many), many[28]; !strings.HasPrefix(got, want) || !strings.HasSuffix(got, " and 20 more") {
		t.Errorf("of many: got %q", got)
	}
}

// slips compares only a few letters. It must find the same as a full comparison.
func TestSlipsFindsEachShortWay(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	random := func() string {
		word := make([]byte, rng.IntN(8))
		for i := range word {
			word[i] = byte('a' + rng.IntN(2))
		}
		return string(word)
	}
	var whole func(a, b string) int
	whole = func(a, b string) int {
		switch {
		case a == "" || b == "":
			return len(a) + len(b)
		case a[0] == b[0]:
			return whole(a[1:], b[1:])
		}
		return 1 + min(whole(a[1:], b), whole(a, b[1:]), whole(a[1:], b[1:]))
	}
	for range 3000 {
		a, b := random(), random()
		if got, want := editDistance(a, b), min(whole(a, b), maxEditDistance+1); got != want {
			t.Fatalf("%q to %q: got %d, want %d", a, b, got, want)
		}
	}
}
