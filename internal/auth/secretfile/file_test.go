package secretfile

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A pipe in the place of a file of credentials does not hold calls up for ever.
func TestFileIsNoPipe(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "token")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := New(path).ReadOptional()
	if err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("got %v, want it refused", err)
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]string{
		"s3cret": "s3cret", "s3cret\n": "s3cret", "s3cret\r\n": "s3cret", "\ufeffs3cret\r\n": "s3cret", "": "",
		"\xff\xfea\x00b\x00\r\x00\n\x00": "ab", "\xfe\xff\x00a\x00b": "ab",
	} {
		if got := (&Content{Data: []byte(data)}).Text(); got != want {
			t.Errorf("%q: got %q, want %q", data, got, want)
		}
	}
}
