package webhooks

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// What Slack or Mattermost would make a mention, a link or a format of: anywhere, and outside code spans.
var (
	activeAnywhere = regexp.MustCompile(`[<>&@]|://|\w\.[a-zA-Z]{2}`)
	activeOutside  = regexp.MustCompile("[`*_~#|\\[\\\\]|:\\w+:")
	codeSpan       = regexp.MustCompile("`[^`\n]+`")
)

// chat is a world with a receiver on loopback that enforces the rules that chat.go names.
type chat struct {
	*world
	manager *Manager
	mu      sync.Mutex
	texts   []string
	last    time.Time
}

func newChat(t *testing.T, types ...string) *chat {
	t.Helper()
	c := &chat{world: newWorld(t)}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	settings := c.to(&receiver{Server: server})
	settings.Format, settings.SecretFile, settings.Types = config.FormatSlack, "", types
	c.manager, _ = c.lead(map[string]config.Webhook{"chat": settings})
	c.started("chat")
	return c
}

// ServeHTTP implements http.Handler.
func (c *chat) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var body struct {
		Text string `json:"text"`
	}
	err := json.NewDecoder(r.Body).Decode(&body)
	now := c.clock.now()
	switch {
	case err != nil, r.Method != http.MethodPost, r.Header.Get("Content-Type") != "application/json":
		c.Errorf("got %s with %v, want a POST of JSON: %v", r.Method, r.Header, err)
	case body.Text == "", utf8.RuneCountInString(body.Text) > 4000:
		c.Errorf("got a text of %d bytes", len(body.Text))
	case now.Sub(c.last) < time.Second:
		c.Errorf("got two messages in one second")
	case activeAnywhere.MatchString(body.Text), activeOutside.MatchString(codeSpan.ReplaceAllString(body.Text, "")):
		c.Errorf("got a mention, a link or a format in %s", body.Text)
	}
	c.texts, c.last = append(c.texts, body.Text), now
}

// hears records one batch of events each step, and returns the messages that they cause.
func (c *chat) hears(step time.Duration, batches ...[]model.Event) []string {
	c.Helper()
	for len(batches) > 0 {
		before := c.manager.List()[0].Delivered
		c.record(batches[0]...)
		batches = batches[1:]
		c.clock.end("the rest of a burst", func(d time.Duration) bool {
			if d == requestTime || d == saveInterval {
				return false
			}
			during := min(int(d/step), len(batches))
			for _, batch := range batches[:during] {
				c.record(batch...)
			}
			batches = batches[during:]
			return true
		})
		c.await("a message", func() bool { return c.manager.List()[0].Delivered > before })
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	texts := c.texts
	c.texts = nil
	return texts
}

func aboutSite(severity model.EventType, reason, site, message string) model.Event {
	return model.Event{At: began, Type: severity, Kind: model.EventAboutCluster, Name: site, Cluster: site, Reason: reason, Message: message}
}

func aboutMember(key, reason, message string) model.Event {
	return model.Event{At: began, Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: key, Group: "shop", Cluster: "f-2", Reason: reason, Message: message}
}

func TestChatTellsABadNightInOneMessage(t *testing.T) {
	t.Parallel()
	got := newChat(t, "Warning", "Alarm").hears(time.Second,
		[]model.Event{aboutSite(model.EventWarning, "ClusterUnhealthy", "f-1", "no answer"), aboutSite(model.EventWarning, "ClusterUnhealthy", "f-3", "no answer")},
		[]model.Event{aboutMember("till", "RolledBack", "revision 2 was given up"), aboutMember("stock", "RolledBack", "revision 2 was given up")},
		[]model.Event{aboutSite(model.EventNormal, "ClusterRecovered", "f-3", "Healthy"), aboutSite(model.EventNormal, "ClusterRecovered", "f-1", "Healthy")},
		[]model.Event{aboutSite(model.EventWarning, "ClusterUnhealthy", "f-3", "no answer"), aboutSite(model.EventNormal, "ClusterCordoned", "f-4", "by hand")},
		[]model.Event{aboutSite(model.EventWarning, "DiskLow", "f-5", "the disk is 85 % full")},
	)
	want := []string{"Warning: ClusterUnhealthy `2 clusters: f-1, f-3; f-3: no answer`\n" +
		"Warning: RolledBack `group/shop (stock, till) in f-2: revision 2 was given up`\n" +
		"Warning: DiskLow `cluster/f-5: the disk is 85 % full`\n" +
		"Normal: ClusterRecovered `cluster/f-1: Healthy`"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Fault: 500 sites go offline within ten minutes, and return in the same way.
// Expected: at most five messages each time, which count all sites, although the chat asks only for Warnings.
func TestChatTellsAnOutageAndItsEndInFewMessages(t *testing.T) {
	t.Parallel()
	c := newChat(t, "Warning")
	for _, e := range []model.Event{aboutSite(model.EventWarning, "ClusterUnhealthy", "", "no answer"), aboutSite(model.EventNormal, "ClusterRecovered", "", "Healthy")} {
		var batches [][]model.Event
		for n := 0; n < 500; n += 5 {
			batch := slices.Repeat([]model.Event{e}, 5)
			for i := range batch {
				batch[i].Name = fmt.Sprint("f-", n+i)
			}
			batches = append(batches, batch)
		}
		texts, told := c.hears(6*time.Second, batches...), 0
		for _, text := range texts {
			var count int
			if _, err := fmt.Sscanf(text, string(e.Type)+": "+e.Reason+" `%d clusters", &count); err != nil {
				t.Errorf("%s: %v", text, err)
			}
			told += count
		}
		if len(texts) > 5 || told != 500 {
			t.Errorf("got %d messages about %d sites, want at most 5 about 500: %q", len(texts), told, texts)
		}
		c.clock.add(time.Hour)
	}
}

func TestUsersTextStaysTextInAChat(t *testing.T) {
	t.Parallel()
	c := newChat(t)
	for _, text := range []string{
		"@channel @here @ann <!channel> <!everyone> <@U012AB3CD> <#C123> &lt;!here&gt;",
		"<https://a.example|here> [here](https://a.example) www.a.b.example.com ann@example.com bücher.example é.example",
		"` *bold* ``` ~town-square #tag :smile:\n\n# title\r\u2028| a | b | \\",
		strings.Repeat("ü<", 9000),
	} {
		got := c.hears(time.Second, []model.Event{aboutMember("till", "UnitDown", text)})
		if len(got) != 1 || strings.Contains(got[0], "\n") || strings.Contains(got[0], "é.e") {
			t.Errorf("got %q, want one line without a host's name", got)
		}
	}
}

func TestLongMessageKeepsTheMostSevere(t *testing.T) {
	t.Parallel()
	var events []model.Event
	for n := range 300 {
		events = append(events, model.Event{At: began, Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: fmt.Sprint("d", n), Reason: "Placed", Message: "placed in a"})
	}
	got := newChat(t).hears(time.Second, append(events, aboutMember("till", "RolledBack", "given up")))
	if len(got) != 1 || !strings.HasPrefix(got[0], "Warning: RolledBack") || !strings.Contains(got[0], "get events --since 0") {
		t.Errorf("got %q, want one message with the rollback first, and the way to the rest", got)
	}
}

func TestChatTakesTheTestEvent(t *testing.T) {
	t.Parallel()
	c := newChat(t)
	if got, err := c.manager.Test(t.Context(), "chat"); err != nil || !got.Delivered || strings.Contains(got.Target, "canary") {
		t.Errorf("got %+v, %v", got, err)
	}
}

// Fault: Two packages each have a group with the same name, and both are rolled back.
// Expected: Each has its line, which names its members.
func TestChatTellsGroupsWithOneNameApart(t *testing.T) {
	t.Parallel()
	other := aboutMember("cart", "RolledBack", "revision 7 was given up")
	other.At = other.At.Add(time.Millisecond)
	got := newChat(t).hears(time.Second, []model.Event{aboutMember("till", "RolledBack", "revision 2 was given up"), other})
	want := []string{"Warning: RolledBack `group/shop (till) in f-2: revision 2 was given up`\n" +
		"Warning: RolledBack `group/shop (cart) in f-2: revision 7 was given up`"}
	if diff := cmp.Diff(got, want); diff != "" {
		t.Errorf("(-got +want):\n%s", diff)
	}
}

func TestARecoveryNamesTheSitesThatAreStillAway(t *testing.T) {
	t.Parallel()
	back := aboutSite(model.EventNormal, "ClusterRecovered", "f-1", "Healthy")
	if got := newDigest([]model.Event{back}, "f-2", "f-3").text; !strings.Contains(got, "f-1: Healthy; still offline: f-2, f-3") {
		t.Errorf("got %q", got)
	}
}
