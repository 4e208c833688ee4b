package kube

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFinish(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, sampleUnit)
	finish := func(wantGone bool, want ...string) {
		t.Helper()
		gone, err := n.FinishDeletion(t.Context(), "u")
		if err != nil || gone != wantGone {
			t.Errorf("gone is %v, %v, want %v", gone, err, wantGone)
		}
		if diff := cmp.Diff(s.written(), want); diff != "" {
			t.Errorf("writes (-got +want):\n%s", diff)
		}
	}
	finish(false) // not deleted at all
	s.drop("classruntimes/u", "deployments/u")
	finish(false) // its Deployment would replace the pod
	s.drop("deployments/u-odgm")
	finish(false, "DELETE pods/u-odgm-1")
	finish(false) // it is on its way
	s.drop("pods/u-odgm-1")
	finish(false) // the function still has a pod
	s.drop("pods/u-1")
	finish(true)
}
