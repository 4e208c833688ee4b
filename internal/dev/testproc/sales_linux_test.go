package testproc

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// receipts writes a file with objects of about 530 bytes, of which 330 can't be compressed.
func receipts(t *testing.T, day string, count int) string {
	t.Helper()
	var lines strings.Builder
	for n := range count {
		fmt.Fprintf(&lines, `{"id":"%s-%05d","entries":{"ref":"`, day, n)
		for range 20 {
			lines.WriteString(rand.Text())
		}
		lines.WriteString(`"}}` + "\n")
	}
	file := dataDir(t) + "/receipts.jsonl"
	mustWrite(t, file, lines.String())
	return file
}

// export returns an export of D.
func (s *sites) export(t *testing.T, flags ...string) string {
	t.Helper()
	file := dataDir(t) + "/export.jsonl"
	s.run(t, "exported", append([]string{"objects", "export", "D", "-f", file}, flags...)...)
	content, err := os.ReadFile(file)
	noError(t, err)
	return string(content)
}

// Fault: Any listing through the data grid fails. Later the guard can't read the files.
// Expected: Listings, exports, backups and restores go through the guard, and give what the data grid's calls give.
// Those take its place, with a warning.
func TestObjectsGoThroughTheGuard(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, 1, `{"objects": {"method": "ListObjects", "cut": true}}`)
	s.applyTill(t, "odgm: {partition_count: 2}")
	s.await(t, "are read from the files by the guard", "describe deployment D")
	s.run(t, "1200 objects written", "objects", "import", "D", "-f", receipts(t, "mon", 1200))
	odd := dataDir(t) + "/odd.jsonl"
	mustWrite(t, odd, `{"id":"odd","partition":1,"base64":{"b":"`+strings.Repeat("AP8b", 1_200_000)+`"},"crdt_maps":{"m":"e30="},"triggers":{"data_trigger":{"b":{"on_update":[{"cls_id":"c","fn_id":"f"}]}}}}`)
	s.run(t, "1 object written", "objects", "import", "D", "-f", odd)
	s.run(t, "has 1201 objects", "objects", "backups", "D", "--now")
	monday := s.export(t)
	if listed := s.run(t, "odd", "objects", "list", "D"); strings.Count(listed, "mon-") != 1200 {
		t.Errorf("the list has %d of 1200 receipts", strings.Count(listed, "mon-"))
	}
	s.run(t, "", "objects", "import", "D", "-f", receipts(t, "tue", 3))
	tuesday := s.export(t, "--prefix", "TUE")
	if !strings.Contains(tuesday, `"prefix":"tue"}`) || !strings.HasSuffix(tuesday, `{"count":3}`+"\n") {
		t.Errorf("with a prefix: got %.500s", tuesday)
	}
	s.run(t, "has the 1201 objects", "objects", "restore", "D", "--from-backup", "latest", "--yes")
	s.run(t, " 1204 ", "objects", "backups", "D")

	noError(t, s.edge.SetFaults(`{"unknown_files": true}`))
	if s.export(t) != monday || s.export(t, "--from-backup", "latest") != monday {
		t.Error("the data grid's calls give other objects after the restore than the guard gave before")
	}
	mustWrite(t, odd, tuesday)
	s.run(t, "3 objects written", "objects", "import", "D", "-f", odd)
	if got := s.export(t, "--prefix", "tue"); got != tuesday {
		t.Errorf("with a prefix, through the data grid: got %.500s", got)
	}
	s.run(t, "was read through the data grid", "objects", "backups", "D", "--now")
	s.run(t, model.ReasonFilesUnreadable, "get", "events")
}

// Fault: A backup over a thin link loses its connection, and then its caller. Later its base gets a flipped bit.
// Expected: Few bytes cross twice, the next backup sends only the differences, and no backup is wrong.
func TestBackupsOverAThinLink(t *testing.T) {
	t.Parallel()
	const count, size = 4000, 4000 * 340
	dir := dataDir(t)
	s := newSites(t, 1, fmt.Sprintf("backup: {directory: %q}\n", dir))
	token, link := s.join(t, "edge"), newUplink(t, s.Nodes[0].Addrs.HTTP)
	near := startAgent(t, s.edge, token, "127.0.0.1:0", s.Nodes[0].URL(""))
	s.applyTill(t, "backup: {enabled: false}") // only the backups of this test may use the link
	s.run(t, "", "objects", "import", "D", "-f", receipts(t, "mon", count))
	want, moved := s.export(t), time.Now()
	near.Stop(t, sitePatience)
	startAgent(t, s.edge, token, "127.0.0.1:0", "http://"+link.addr)
	s.awaitAgent(t, moved)
	awaitBytes := func(least int64) {
		waitFor(t, sitePatience, "a part of the backup", func() error {
			if got := link.up.carried.Load(); got < least {
				return fmt.Errorf("%d bytes", got)
			}
			return nil
		})
	}
	backUp := func(when string, most int64) {
		s.run(t, "was read back", "objects", "backups", "D", "--now")
		if sent, got := link.up.carried.Swap(0), s.export(t, "--from-backup", "latest"); sent > most || got != want {
			t.Errorf("%s: the site has sent %d bytes, want at most %d; the backup is right: %t", when, sent, most, got == want)
		}
	}

	first := s.begin(t, "objects", "backups", "D", "--now")
	awaitBytes(size / 3)
	link.cut()
	awaitBytes(size * 4 / 5)
	first.Kill()
	backUp("after two interruptions", size*3/2)
	backUp("without a change", size/10)

	files, err := filepath.Glob(dir + "/objects/D/*/edge/*.gz")
	noError(t, err)
	content, err := os.ReadFile(files[len(files)-1])
	noError(t, err)
	content[len(content)/2] ^= 4
	mustWrite(t, files[len(files)-1], string(content))
	backUp("with a damaged base", size*5/4)
	s.run(t, "DAMAGED", "objects", "backups", "D")
}

// Fault: The leader is killed when three of a restore's four batches are written.
// Expected: The next leader sends only the last batch again, and the result is exact.
func TestAnInterruptedRestoreSendsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, 1, `{}`)
	s.applyTill(t, "")
	s.run(t, "", "objects", "import", "D", "-f", receipts(t, "mon", 4000))
	s.run(t, "has 4000 objects", "objects", "backups", "D", "--now")
	want := s.export(t)
	s.run(t, "", "objects", "import", "D", "-f", receipts(t, "tue", 3))
	noError(t, s.edge.SetFaults(`{"objects": {"method": "Set", "after": 3500, "hold": true}}`))
	s.begin(t, "objects", "restore", "D", "--from-backup", "latest", "--yes")
	s.await(t, "3000", "describe deployment D")
	s.Nodes[0].Kill()
	// That is enough for the rest of the old session, and for one batch. All four would never be written.
	noError(t, s.edge.SetFaults(`{"objects": {"method": "Set", "after": 2000, "hold": true}}`))
	s.Start(t, 0)
	s.WaitReady(t, 0, sitePatience)
	s.await(t, " 4003 ", "objects backups D") // the replaced objects are saved last
	s.await(t, "mon-00000", "objects list D --prefix mon-0000")
	if s.export(t) != want {
		t.Error("the restored objects differ from the backup")
	}
}
