package admin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// The peers file is accepted as shells and editors write it, and is never read partially.
func TestPeersFile(t *testing.T) {
	t.Parallel()
	const peers = `[{"id": "a", "address": "n1:7000", "non_voter": true}]`
	want := []datadir.Peer{{ID: "a", Address: "n1:7000", NonVoter: true}}
	for text, problem := range map[string]string{
		peers:                     "",
		"\ufeff" + peers + "\r\n": "",
		"\xff\xfe" + strings.Join(strings.Split(peers, ""), "\x00") + "\x00": "",
		strings.Replace(peers, "non_voter", "nonvoter", 1):                   `unknown field "nonvoter"`,
		peers + peers: "there is more after the JSON value",
		peers[:20]:    "unexpected EOF",
		"[\"\xe9\"]":  "not valid UTF-8",
	} {
		path := filepath.Join(t.TempDir(), "peers.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var got []datadir.Peer
		err := readJSONFile(path, &got, true)
		switch {
		case problem == "" && (err != nil || !cmp.Equal(got, want)):
			t.Errorf("%q: got %+v, error %v", text, got, err)
		case problem != "" && (err == nil || !strings.Contains(err.Error(), problem)):
			t.Errorf("%q: got error %v, want %s", text, err, problem)
		}
	}
}
