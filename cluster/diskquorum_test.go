package cluster

import (
	"strings"
	"testing"
)

// Fault: The disks of some followers stall, while they still answer the leader.
// Expected: The health names them as soon as no majority can write.
func TestStalledDisksAreACause(t *testing.T) {
	t.Parallel()
	writing, silent := votersDisk{known: true}, votersDisk{}
	stalled := func(name string) votersDisk {
		return votersDisk{name: name, known: true, peerDisk: peerDisk{Stalled: true}}
	}
	for want, disks := range map[string][]votersDisk{
		"":     {writing, writing, stalled("c")},
		"b, c": {writing, stalled("c"), stalled("b")},
		"c":    {writing, silent, stalled("c")},
	} {
		if got := stallOf(disks); (got == nil) != (want == "") || got != nil && !strings.HasSuffix(*got, "stalled at "+want) {
			t.Errorf("got %v, want the stalled disks %q", got, want)
		}
	}
}
