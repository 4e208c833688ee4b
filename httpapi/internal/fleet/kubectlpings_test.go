package fleet

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// Fault: kubectl pings between frames of each size, whose content looks like pings.
// Expected: only the ping is answered, and all other bytes pass.
func TestTheNodeAnswersPings(t *testing.T) {
	t.Parallel()
	const ping, pong, mask = "\x89\x82\x01\x02\x03\x04ik", "\x8a\x02hi", "mask"
	frames := []string{
		"\x82\x88" + mask + ping, "\x82\xfe\x01\x00" + mask + strings.Repeat(ping, 32),
		"\x82\x7f\x00\x00\x00\x00\x00\x01\x00\x00" + strings.Repeat(ping, 8192), "\x88\x00",
	}
	var site, client strings.Builder
	p := pingAnswerer{client: &client}
	err := p.copyToSite(&site, iotest.HalfReader(strings.NewReader(strings.Join(frames, ping))))
	if !errors.Is(err, io.EOF) || site.String() != strings.Join(frames, "") || client.String() != strings.Repeat(pong, 3) {
		t.Errorf("the site got %d bytes, and the client %.40q: %v", site.Len(), &client, err)
	}
	client.Reset()
	if err := p.copyToClient(strings.NewReader(site.String())); !errors.Is(err, io.EOF) || client.String() != site.String() {
		t.Errorf("the client got %d of %d bytes: %v", client.Len(), site.Len(), err)
	}
}
