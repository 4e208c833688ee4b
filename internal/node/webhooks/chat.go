package webhooks

import (
	"encoding/json"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// This file has the formatting and pacing rules for webhooks that post to a chat service. It relies on these documents:
//
//   - Slack, "Formatting message text" and "Text object": &, < and > are control characters, and plain URLs and some
//     mentions are parsed automatically. "Rate limits": one message a second, of at most 4,000 characters.
//   - Mattermost, "Incoming webhooks": it ignores mrkdwn, parse and link_names, always renders Markdown, links each
//     @name, and translates <!channel> and <URL|text>. It splits a text of more than 16,383 characters.
//   - Discord, "Execute Slack-Compatible Webhook": it takes the same form, and a message has at most 2,000
//     characters.
//
// No option or escape sequence works in all three services. Text written by users is therefore put in a code span,
// where Markdown does not apply, and the characters that would create a mention or a link even there are replaced.
const (
	chatContentType = "application/json"
	// maxChatBytes limits the length of a chat message, and maxQuoteBytes limits each piece of quoted text in it.
	maxChatBytes  = 2000
	maxQuoteBytes = 600
)

var (
	harmless = strings.NewReplacer("`", "'", "<", "‹", ">", "›", "&", "＆", "@", "[at]", "://", "[:]//")
	// domainDot finds the dots that could make a word the name of a host.
	domainDot = regexp.MustCompile(`\.(\pL\pL)`)
)

// quote formats untrusted text as a one-line code span that cannot mention anybody or create a link.
func quote(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) })
	text = domainDot.ReplaceAllString(harmless.Replace(strings.Join(words, " ")), "[.]$1")
	if len(text) > maxQuoteBytes {
		text = strings.ToValidUTF8(text[:maxQuoteBytes], "") + "…"
	}
	return "`" + text + "`"
}

func chatBody(text string) ([]byte, error) {
	return json.Marshal(map[string]string{"text": text})
}

const (
	// gatherTime is the minimum time for which an event is held back, so that a burst of events is sent as one chat
	// message.
	gatherTime = 15 * time.Second
	// The gap between chat messages starts at firstGap and doubles up to maxChatGap. It is reset once maxChatGap has
	// passed without an event.
	firstGap   = time.Minute
	maxChatGap = 5 * time.Minute
)

// chatPace spaces out the messages to a chat, so that a long outage does not flood the channel.
type chatPace struct {
	last time.Time
	gap  time.Duration
}

// delay returns how long to wait before sending the next message. It assumes that the message is sent at the end of
// that wait.
func (p *chatPace) delay(now time.Time) time.Duration {
	if now.Sub(p.last) >= maxChatGap {
		p.gap = 0
	}
	delay := gatherTime
	if p.gap > 0 {
		delay = max(delay, p.last.Add(p.gap).Sub(now))
	}
	p.last, p.gap = now.Add(delay), min(max(firstGap, 2*p.gap), maxChatGap)
	return delay
}
