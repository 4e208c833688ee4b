package node

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
)

// TestModulesFolder covers the default of scripts.artifact_dir.
//
// Fault: A node is upgraded that has modules at the earlier default, and no setting.
// Expected: It still finds them. It stores new modules in a place that lasts.
func TestModulesFolder(t *testing.T) {
	t.Parallel()
	earlier, data, given := t.TempDir(), t.TempDir(), t.TempDir()
	id, err := modules.FolderUnder(earlier).PutBytes([]byte("module"))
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
		if finds := modules.New(got, modules.Deps{}).MajorityHas(t.Context(), id); got.Folder != modules.FolderUnder(c.want) || finds != c.finds {
			t.Errorf("%s: got %v, %t, want %s, %t", name, got.Folder, finds, c.want, c.finds)
		}
	}
}

func TestDownloadTellsMissingFromSilent(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch id := path.Base(r.URL.Path); {
		case r.URL.RawQuery != "here=true", id == "busy":
			http.Error(w, `{"error":"too many requests are being handled; try again"}`, http.StatusServiceUnavailable)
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
	for id, missing := range map[string]bool{"none": true, "busy": false} {
		if _, _, err := download(t.Context(), addr, id); err == nil || errors.Is(err, modules.ErrMissing) != missing {
			t.Errorf("%s: got %v, want missing to be %t", id, err, missing)
		}
	}
}
