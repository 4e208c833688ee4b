package shell

import (
	"os/exec"
	"testing"
)

func TestShellReadsWhatWasQuoted(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "corp:auth0|64af0", "Ann Lee", "O'Neil", "$HOME", "`pwd`", "~", "*", `CORP\ann`, "a\nb", "#1", "http://[::1]:80", "日本"} {
		got, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '[%s]' "+Quote(text)).Output()
		if want := "[" + text + "]"; err != nil || string(got) != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	if got := Quote("/var/lib/oprc-pm"); got != "/var/lib/oprc-pm" {
		t.Errorf("got %s, want no quotes", got)
	}
}
