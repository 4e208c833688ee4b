package operate

import (
	"os"
	"path/filepath"
	"testing"
)

// Fault: the program is a link in PATH, and an upgrade removes its target.
// Expected: the kubeconfig names the link.
func TestProgramPath(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "oprc-pm")
	if err := os.Symlink(self, link); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Dir(link))
	for called, want := range map[string]string{"oprc-pm": link, link: link, "unknown": self} {
		if got, err := programPath(called); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", called, got, err, want)
		}
	}
}
