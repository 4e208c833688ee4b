package main

import (
	"strconv"
	"sync"
	"testing"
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
		p := &program{environ: environ, servers: []string{"http://pm" + strconv.Itoa(i)}} // it found no contexts at its start
		wg.Go(func() {
			if _, err := p.keepLogin("", issuedToken{Token: "secret"}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	got := runIn(t.Context(), environ, "", "context").want(t, exitOK).out
	for i := range logins {
		contains(t, got, "http://pm"+strconv.Itoa(i))
	}
}
