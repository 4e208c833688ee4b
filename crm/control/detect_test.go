package control

import (
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// protocols are how the documents of clusters say that they are spoken to.
func (w *world) protocols() map[string]model.ClusterProtocol {
	w.t.Helper()
	protocols := map[string]model.ClusterProtocol{}
	w.scan(storage.ClusterPrefix, func(value []byte) error {
		c, err := model.ParseCluster(value)
		protocols[c.Name] = c.Protocol
		return err
	})
	return protocols
}

// TestProtocolIsFoundOut: if no protocol is set, in the configuration or at run time, gRPC is
// detected. The result survives when the next leader registers the same configuration. An explicit
// protocol is left alone.
func TestProtocolIsFoundOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		for _, name := range []string{"found", "said"} {
			url := w.serveSim(name, func(l net.Listener) sim.Endpoints { return sim.Endpoints{GRPC: l} })
			w.crmCfg.Clusters[name] = crm.DefaultClusterConfig(name, url)
		}
		w.cfg.ClustersWithoutProtocol = []string{"c0", "found"}
		want := map[string]model.ClusterProtocol{
			"c0": model.ProtocolHTTP, "found": model.ProtocolGRPC, "said": model.ProtocolHTTP, "made": model.ProtocolGRPC, "insisted": model.ProtocolHTTP,
		}
		for name, said := range map[string]model.ClusterProtocol{"made": "", "insisted": model.ProtocolHTTP} {
			url := w.serveSim(name, func(l net.Listener) sim.Endpoints { return sim.Endpoints{GRPC: l} })
			w.put(model.Cluster{Name: name, BaseURL: url, Protocol: said, ManagedBy: model.ManagedByAPI})
		}

		stop := w.lead(1)
		until(t, "the protocol is found out", func() bool { return maps.Equal(w.protocols(), want) }, w.history)
		w.waitFor(model.ClusterHealthy, "c0", "found", "made")
		w.waitFor(model.ClusterUnhealthy, "said", "insisted")
		w.deploy("cart", func(d *model.Deployment) { d.TargetEnvs = []string{"found"} })
		w.settled()
		stop()

		w.takeWritten()
		w.lead(2)
		w.looked(func(name string) uint64 { return w.sims[name].Counts()["health"] }, 5, "said")
		if diff := cmp.Diff(want, w.protocols()); diff != "" {
			t.Errorf("with the next leader: want -, got +\n%s", diff)
		}
		for _, command := range w.takeWritten() {
			if put, is := command.(storage.PutCluster); is {
				t.Errorf("the next leader wrote cluster %s again", put.Name)
			}
		}
	})
}

// TestKubernetesIsFoundOut: the health of a cluster whose Kubernetes this node can't reach names the
// file that is missing. When it is there its units are changed in place, without a restart.
func TestKubernetesIsFoundOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		w.crmCfg.SecretsDir = t.TempDir()
		servers := map[string]*sim.Server{}
		for name, said := range map[string]*model.ClusterKubernetes{"edge": nil, "must": {}} {
			servers[name] = sim.StartForTest(t, sim.Config{Name: name, Network: w.network, Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
			w.put(model.Cluster{Name: name, BaseURL: servers[name].GRPCURL(), ManagedBy: model.ManagedByAPI, Kubernetes: said})
		}
		w.lead(1)

		file := func(name string) string { return filepath.Join(w.crmCfg.SecretsDir, name, "kubeconfig") }
		w.waitFor(model.ClusterHealthy, "edge")
		w.waitFor(model.ClusterUnknown, "must")
		for name, reason := range map[string]string{"edge": crm.ReasonNoKubernetes, "must": health.ReasonNoClient} {
			until(t, "the health of "+name+" names the file", func() bool {
				h := w.health()[name]
				return h.Reason == reason && strings.Contains(h.Message, file(name))
			}, w.history)
		}

		for name, server := range servers {
			if err := errors.Join(os.Mkdir(filepath.Dir(file(name)), 0o700), server.WriteKubeconfig(file(name))); err != nil {
				t.Fatal(err)
			}
		}
		w.waitFor(model.ClusterHealthy, "must")
		until(t, "the document names its Kubernetes", func() bool {
			stored, _ := w.cluster("edge")
			return stored.Kubernetes != nil && stored.Kubernetes.Namespace == "edge" && stored.Detects(model.DetectedKubernetes)
		}, w.history)
		until(t, "nothing is missing any more", func() bool { return w.health()["edge"].Reason == "" }, w.history)
	})
}
