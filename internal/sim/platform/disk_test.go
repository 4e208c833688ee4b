package platform

import (
	"fmt"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// onDisk deploys unit u with a volume of an access mode.
func (l *lab) onDisk(c *Cluster, mode string) {
	l.t.Helper()
	claim := fmt.Appendf(nil, `{"metadata":{"name":"v"},"spec":{"accessModes":[%q],"resources":{"requests":{"storage":"1Gi"}}}}`, mode)
	if _, err := c.HandleAPIRequest(Request{Verb: "create", Kind: claims.plural, Body: claim}); err != nil {
		l.t.Fatal(err)
	}
	l.deploy(c, unit("u", "img:1", func(u *model.DeploymentUnit) {
		u.ODGM.Options, u.ODGM.ZenohMode = map[string]string{"storage_backend": "fjall"}, new("client")
	}))
	if _, err := c.HandleAPIRequest(Request{Verb: "patch", Kind: deployments.plural, Name: "u-odgm", ContentType: patchStrategic, Body: []byte(`{"spec":{
		"strategy":{"type":"Recreate"},"template":{"spec":{"volumes":[{"name":"data","persistentVolumeClaim":{"claimName":"v"}}],
		"containers":[{"name":"odgm","volumeMounts":[{"name":"data","mountPath":"/data"}]}]}}}}`)}); err != nil {
		l.t.Fatal(err)
	}
	l.wait(time.Minute)
}

func TestOnlyOnePodAtATimeAvoidsTheLock(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]int{"ReadWriteOncePod": 10, "ReadWriteOnce": 0} {
		l := newLab(t, Config{})
		c := l.cluster("a")
		l.onDisk(c, mode)
		l.put(c, 10)
		l.remove(c, "pods", l.names(c, "u-odgm"), -1)
		l.wait(time.Minute)
		if ids, _ := c.Gateway().List("s.C"); len(ids) != want {
			t.Errorf("%s: got %d objects, want %d", mode, len(ids), want)
		}
		l.remove(c, "pods", l.names(c, "u-odgm"), -1)
		l.wait(time.Minute)
		if got := l.count(c); got != 10 {
			t.Errorf("%s: got %d objects with one more pod, want 10", mode, got)
		}
		l.wantLost(Losses{})
	}
}

func TestOldDiskOverwritesNewerValues(t *testing.T) {
	t.Parallel()
	l := newLab(t, Config{})
	a, b := l.cluster("a"), l.cluster("b")
	l.onDisk(a, "ReadWriteOncePod")
	l.deploy(b, unit("w", "img:1", shard(77)))
	l.put(a, 90)
	l.wait(time.Minute)
	l.patch(a, "deployments", "u-odgm", `{"spec":{"replicas":0}}`)
	l.wait(time.Minute)
	l.put(b, 90)
	l.patch(a, "deployments", "u-odgm", `{"spec":{"replicas":1}}`)
	l.wait(time.Minute)
	l.wantLost(Losses{Reverted: 90})
}
