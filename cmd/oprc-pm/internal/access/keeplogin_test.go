package access

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testtext"
)

// Fault: a command wrote back the contexts that it had read at its start, and so erased the logins
// that were made since.
// Expected: the changes of all commands stay, also if they write at the same moment.
func TestContextsOfOthersStay(t *testing.T) {
	t.Parallel()
	environ := []string{"HOME=" + t.TempDir()}
	const logins = 8
	var wg sync.WaitGroup
	for i := range logins {
		p := commands{&cli.Env{Environ: environ, Servers: []string{"http://pm" + strconv.Itoa(i)}}} // it found no contexts at its start
		wg.Go(func() {
			if _, err := p.keepLogin("", issuedToken{Token: "secret"}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	var got strings.Builder
	list := func(env *cli.Env) *cobra.Command { return env.ContextCommand() }
	if code := cli.Run(t.Context(), list, []string{}, nil, &got, &got, environ); code != cli.ExitOK {
		t.Fatalf("context: got exit code %d and %s", code, got.String())
	}
	for i := range logins {
		testtext.Contains(t, got.String(), "http://pm"+strconv.Itoa(i))
	}
}
