package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// forged rewrites the files of an audit record with a different name and valid hashes.
func forged(t *testing.T, files []string, to string) {
	t.Helper()
	previous := ""
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		for line := range strings.Lines(string(content)) {
			text, _, _ := strings.Cut(strings.Replace(line, `"name":"x7"`, `"name":"x8"`, 1), `,"hash":"`)
			text = regexp.MustCompile(`"previous":"\w*"`).ReplaceAllString(text, `"previous":"`+previous+`"`)
			sum := sha256.Sum256([]byte(text))
			previous = hex.EncodeToString(sum[:])
			out.WriteString(text + `,"hash":"` + previous + "\"}\n")
		}
		if err := os.WriteFile(filepath.Join(to, filepath.Base(file)), out.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAuditRecordWrittenAnew: a record that was completely rewritten with valid hashes passes
// verification on its own, but fails when checked against the cluster.
func TestAuditRecordWrittenAnew(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data, record := filepath.Join(dir, "data"), filepath.Join(dir, "audit")
	node := inBackground(t, []string{"OPRC_AUDIT_DIR=" + record, "OPRC_AUDIT_READS=true", "OPRC_AUDIT_FILE_BYTES=65536"}, serverArgs(dir)...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	oprc(t, "", "", "access", "init", "--data-dir", data).want(t, cli.ExitOK)
	contains(t, oprc(t, "", "", "audit", "check", record, "--data-dir", data).want(t, cli.ExitOK).err, "has no hash")
	asker := newAsker(t)
	asked := 0
	waitFor(t, "the cluster knows the end of a file", func() error {
		for range 100 {
			response, err := asker.Get(fmt.Sprintf("%s/api/v1/packages/x%d", server, asked))
			if err != nil {
				return err
			}
			_ = response.Body.Close()
			asked++
		}
		if r := oprc(t, "", "", "audit", "check", record, "--server", server); r.code != cli.ExitOK || r.err != "" {
			return fmt.Errorf("%d: %s%s", r.code, r.out, r.err)
		}
		return nil
	})
	files, err := filepath.Glob(filepath.Join(record, "audit-*.jsonl"))
	if err != nil || len(files) < 2 {
		t.Fatalf("%d files: %v", len(files), err)
	}
	anew, short := t.TempDir(), t.TempDir()
	forged(t, files, anew)
	oprc(t, "", "", "audit", "check", anew).want(t, cli.ExitOK)
	contains(t, oprc(t, "", "", "audit", "check", anew, "--server", server).want(t, cli.ExitFailure).out, filepath.Base(files[0]), "altered", "was rewritten")

	first, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	end := bytes.LastIndexByte(first[:len(first)-1], '\n') + 1
	if err := os.WriteFile(filepath.Join(short, filepath.Base(files[0])), first[:end], 0o600); err != nil {
		t.Fatal(err)
	}
	oprc(t, "", "", "audit", "check", short).want(t, cli.ExitOK)
	contains(t, oprc(t, "", "", "audit", "check", short, "--data-dir", data).want(t, cli.ExitFailure).out, "missing", "the control plane knows of number")
	node.end(t)
}
