package node

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
)

// TestModulesFolder covers the default of scripts.artifact_dir.
//
// Fault: A node is upgraded that has modules at the earlier default, and no setting.
// Expected: It still finds them. It stores new modules in a place that lasts.
func TestModulesFolder(t *testing.T) {
	t.Parallel()
	earlier, data, given := t.TempDir(), t.TempDir(), t.TempDir()
	id, err := modules.Below(earlier).Keep([]byte("module"))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		storage                config.StorageType
		setting, earlier, want string
		finds                  bool
	}{
		"raft":                  {config.StorageRaft, "", earlier, data, true},
		"etcd with a volume":    {config.StorageEtcd, "", earlier, earlier, true},
		"etcd without a volume": {config.StorageEtcd, "", earlier + "/none", data, false},
		"a setting":             {config.StorageRaft, given, earlier, given, false},
	} {
		cfg := config.DefaultConfig()
		cfg.Storage.Type, cfg.Cluster.DataDir, cfg.Scripts.ArtifactDir = c.storage, data, c.setting
		got := modulesConfig(cfg, c.earlier)
		if finds := modules.New(got, modules.Deps{}).Stored(t.Context(), id); got.Folder != modules.Below(c.want) || finds != c.finds {
			t.Errorf("%s: got %v, %t, want %s, %t", name, got.Folder, finds, c.want, c.finds)
		}
	}
}

// TestDownloadTellsMissingFromSilent uses the answers of release 0.7.
func TestDownloadTellsMissingFromSilent(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch id := path.Base(r.URL.Path); {
		case r.URL.RawQuery != "here=true", id == "busy":
			http.Error(w, `{"error":"too many requests are being handled; try again"}`, http.StatusServiceUnavailable)
		case id == "bare":
			http.Error(w, `{"error":"this node has no compiler configured: set scripts.compiler_url (OPRC_COMPILER_URL)"}`, http.StatusServiceUnavailable)
		case id == "there":
			_, _ = io.WriteString(w, "module")
		default:
			http.NotFound(w, r)
		}
	}))
	defer other.Close()
	addr := strings.TrimPrefix(other.URL, "http://")
	module, size, err := download(t.Context(), addr, "there")
	if err != nil || size != 6 {
		t.Fatalf("got %d bytes, %v", size, err)
	}
	module.Close()
	for id, missing := range map[string]bool{"none": true, "bare": true, "busy": false} {
		if _, _, err := download(t.Context(), addr, id); err == nil || errors.Is(err, modules.ErrMissing) != missing {
			t.Errorf("%s: got %v, want missing to be %t", id, err, missing)
		}
	}
}

// TestModulesCrossAnUpgrade lets a node play both sides of the call that release 0.7 makes and
// answers on the peer port.
func TestModulesCrossAnUpgrade(t *testing.T) {
	t.Parallel()
	cfg := config.DefaultConfig()
	cfg.Server.HTTPAddr, cfg.Cluster.ClusterAddr, cfg.Cluster.GossipAddr = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	cfg.Cluster.NodeName, cfg.Cluster.DataDir, cfg.Cluster.BootstrapExpect, cfg.Scripts.ArtifactDir = "n1", t.TempDir(), 1, t.TempDir()
	id, err := modules.Below(cfg.Scripts.ArtifactDir).Keep([]byte("module"))
	if err != nil {
		t.Fatal(err)
	}
	log, err := NewLog(io.Discard, cfg.Observability)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Start(t.Context(), cfg, Deps{Log: log})
	if err != nil {
		t.Fatal(err)
	}
	defer s.stopOnce.Do(func() {
		if err := s.stopWithin(time.Minute); err != nil {
			t.Error(err)
		}
	})
	node := s.backend.store.(*cluster.Node)
	for end := time.Now().Add(time.Minute); !node.Status().Ready; wait.For(t.Context(), 10*time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the node is not ready")
		}
	}
	self := cluster.Peer{ID: node.Status().NodeID}
	module, size, err := downloadFromOlder(t.Context(), node, self, id)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(module); err != nil || string(got) != "module" || size != 6 {
		t.Errorf("got %q of %d bytes, %v", got, size, err)
	}
	if _, _, err := downloadFromOlder(t.Context(), node, self, modules.IDOf(nil)); !errors.Is(err, modules.ErrMissing) {
		t.Errorf("an unknown module: got %v, want %v", err, modules.ErrMissing)
	}
}
