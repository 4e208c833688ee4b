package classes

import (
	"bufio"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/watch"
	"github.com/oprc/oprc-pm/model"
)

func TestUnitsThatHoldShards(t *testing.T) {
	t.Parallel()
	// The deployment moves from a to b and c. The unit in d is being deleted.
	units := []model.UnitStatus{
		{Cluster: "a", Phase: model.UnitDown, Served: true}, {Cluster: "b", Phase: model.UnitDeploying}, {Cluster: "c", Phase: model.UnitRunning}, {Cluster: "d", Phase: model.UnitDeleting},
	}
	for _, c := range []struct {
		condition     model.DeploymentCondition
		toWrite       bool
		cluster, want string
	}{
		{model.DeploymentRunning, false, "", "cab"}, {model.DeploymentRunning, false, "b", "bca"},
		{model.DeploymentDeploying, true, "", "cab"}, {model.DeploymentRunning, true, "", "cb"}, {model.DeploymentRunning, true, "a", "acb"},
	} {
		var d model.Deployment
		d.Condition, d.PlacedOn = c.condition, []model.PlacedCluster{{Cluster: "b"}, {Cluster: "c"}}
		holding, err := holdingUnits(&d, units, c.cluster, c.toWrite)
		got := ""
		for _, u := range holding {
			got += u.Cluster
		}
		if err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}

// Fault: a client reads one long line slowly, and then stops reading.
// Expected: the write timeout ends only the stall.
func TestAnExportOutlastsTheWriteTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer ours.Close()
		const pieces = 10
		go func() {
			for range pieces {
				<-time.After(time.Second - 1)
				_, _ = io.CopyN(io.Discard, theirs, watch.FlushBytes)
			}
		}()
		body := &exportBody{conn: ours, patience: time.Second, turn: &largeTurn{}, out: bufio.NewWriter(ours)}
		if _, err := body.Write(make([]byte, pieces*watch.FlushBytes)); err != nil {
			t.Errorf("got %v for a slow client", err)
		}
		if _, err := body.Write([]byte("x")); !errors.Is(err, errExportUnread) {
			t.Errorf("got %v for a client that stalls", err)
		}
	})
}
