package cluster

import "testing"

// Fault: an IPv6 seed in brackets and without a port became [[fd00::7]]:7946, and was never reached.
// Expected: it gets the default port, like any other seed.
func TestSeedsGetTheDefaultPort(t *testing.T) {
	t.Parallel()
	for seed, want := range map[string]string{
		"n1": "n1:7946", "n1:8000": "n1:8000",
		"fd00::7": "[fd00::7]:7946", "[fd00::7]": "[fd00::7]:7946", "[fd00::7]:8000": "[fd00::7]:8000",
	} {
		if got := withPort(seed); got != want {
			t.Errorf("%s: got %s, want %s", seed, got, want)
		}
	}
}
