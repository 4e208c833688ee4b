package calls

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testtext"
)

func TestPayloadsAreSafeOnATerminal(t *testing.T) {
	t.Parallel()
	for payload, want := range map[string]string{"5": "5\n", "a\x1b[2J\n": `a\u001b[2J` + "\n", "\xff\x1b[2J": "5 bytes of binary data"} {
		var shown strings.Builder
		(commands{&cli.Env{Out: &shown, Err: &shown}}).showPayload([]byte(payload))
		testtext.Contains(t, shown.String(), want)
	}
}
