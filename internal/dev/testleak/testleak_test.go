package testleak

import (
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestFind(t *testing.T) {
	before := goleak.IgnoreCurrent()
	end := make(chan struct{})
	go func() { <-end }()
	if err := goleak.Find(before); err == nil || !strings.Contains(err.Error(), "testleak.TestFind") {
		t.Errorf("got %v, want the goroutine that waits", err)
	}
	close(end)
	if err := Find(before); err != nil {
		t.Error(err)
	}
}
