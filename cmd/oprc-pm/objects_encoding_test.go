package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: Polish lists come in Windows-1250, and in UTF-16 without a byte order mark.
// Expected: Each is refused with the cure, and is exact with --encoding.
func TestFilesInOtherEncodings(t *testing.T) { inBubble(t, testFilesInOtherEncodings) }

func testFilesInOtherEncodings(t *testing.T) {
	const name = "Masło żółte, świeże"
	s, _ := startTills(t, 2)
	dir, count := t.TempDir(), 0
	for flag, encode := range map[string]func(string) (string, error){
		"windows-1250": charmap.Windows1250.NewEncoder().String,
		"utf-16le":     unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String,
	} {
		for suffix, format := range map[string]string{".csv": "id;name\r\n%s;%s\r\n", ".jsonl": `{"id":"%s","entries":{"name":"%s"}}`} {
			for _, command := range []string{"publish till list-ID --wait", "import till --cluster s001", "import till --all-clusters"} {
				count++
				id := fmt.Sprint("p", count)
				file := filepath.Join(dir, id+suffix)
				text, err := encode(fmt.Sprintf(format, id, name))
				check(t, err)
				check(t, os.WriteFile(file, []byte(text), 0o600))
				line := "objects " + strings.ReplaceAll(command, "ID", id) + " -f " + file
				contains(t, s.run(cli.ExitUsage, line), "at line ", "--encoding NAME", "windows-1250")
				s.run(cli.ExitOK, line+" --encoding "+flag)
				contains(t, s.run(cli.ExitOK, "objects get till "+id+" --cluster s001"), name)
			}
		}
	}
	contains(t, s.run(cli.ExitUsage, "objects import till -f - --encoding polish"), "no encoding has that name", "windows-1250")
}

// The replacement character is what a decoder leaves of bad bytes, but in an object it is text like any other.
func TestReplacementCharacterSurvivesARestore(t *testing.T) {
	inBubble(t, testReplacementCharacterSurvivesARestore)
}

func testReplacementCharacterSurvivesARestore(t *testing.T) {
	const object = "{\"id\":\"odd\",\"entries\":{\"name\":\"a\uFFFDb\uFEFF\"}}"
	s, _ := startTills(t, 1)
	s.feed(cli.ExitOK, "objects import till --cluster s000", object)
	before := s.run(cli.ExitOK, "objects get till odd --cluster s000")
	contains(t, before, "a\uFFFDb")
	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	s.feed(cli.ExitOK, "objects import till --cluster s000 --overwrite", `{"id":"odd","entries":{"name":"other"}}`)
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes")
	equal(t, s.run(cli.ExitOK, "objects get till odd --cluster s000"), before)
}
