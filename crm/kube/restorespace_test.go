package kube

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestARestoreStopsBeforePodsAreEvicted(t *testing.T) {
	t.Parallel()
	if got := spareOn(model.DiskSpace{Used: 94 << 30, Free: 6 << 30}); got != 768<<20 {
		t.Errorf("with 6 of 100 GiB free: got %d MiB, want 768", got>>20)
	}
}
