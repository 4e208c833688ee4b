package dispatch

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
)

func (w *world) obstruct(site, image, waiting string) {
	w.sims[site].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: image, WaitingReason: waiting, Message: "no"}}})
}

// Fault: The first site can't start one member's new pods, through a release, a second attempt and another release.
// Expected: The others keep the releases. All members go back there each time, and follow only with a later attempt.
func TestASiteThatCannotPullFollowsLater(t *testing.T) {
	t.Parallel()
	for _, waiting := range []string{"ImagePullBackOff", "FailedCreate"} {
		t.Run(waiting, func(t *testing.T) {
			withGroup(t, func(t *testing.T, w *world) {
				w.obstruct("a", "img:7", waiting)
				w.releaseAll("2 7")
				w.pass(10 * time.Minute)
				w.groupIs("1/1 2/7 2/7: 2 Complete")
				if got := w.deployment().RolloutStatus.Text(); !strings.Contains(got, "held in a: it keeps its version, and tries again later: stock: ") {
					t.Errorf("got the status %q", got)
				}
				w.pass(7 * time.Hour)
				w.groupIs("1/1 2/7 2/7: 2 Complete")
				w.releaseAll("3 7")
				w.pass(10 * time.Minute)
				w.sims["a"].SetFaults(sim.Faults{})
				w.pass(time.Hour)
				w.groupIs("1/1 3/7 3/7: 3 Complete")
				w.pass(6 * time.Hour)
				w.groupIs("3/7 3/7 3/7: 3 Complete")
			})
		})
	}
}

// Fault: No site can pull an image, because its name is wrong.
// Expected: The second wave fails the release, and the next release reaches all sites.
func TestAWrongImageFailsAtItsSecondWave(t *testing.T) {
	withGroup(t, func(t *testing.T, w *world) {
		for _, site := range []string{"a", "b", "c"} {
			w.obstruct(site, "img:7", "ImagePullBackOff")
		}
		before := w.changesAt("c")
		w.releaseAll("2 7")
		w.pass(20 * time.Minute)
		w.groupIs("1/1 1/1 1/1: 3 Complete")
		if w.changesAt("c") != before {
			t.Error("the release has reached a third site")
		}
		w.releaseAll("2 2")
		w.groupIs("2/2 2/2 2/2: 4 Complete")
	})
}
