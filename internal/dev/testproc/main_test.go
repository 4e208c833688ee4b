package testproc

import (
	"flag"
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	flag.Parse()
	// These tests mostly wait for processes, so run more of them in parallel than there are cores,
	// unless the number was set explicitly.
	if !given("test.parallel") {
		if err := flag.Set("test.parallel", "6"); err != nil {
			panic(err)
		}
	}
	code := m.Run()
	RemoveBinary()
	os.Exit(code)
}

// given tells whether a flag is on the command line.
func given(name string) (found bool) {
	flag.Visit(func(f *flag.Flag) { found = found || f.Name == name })
	return found
}
