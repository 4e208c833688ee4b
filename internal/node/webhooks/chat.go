package webhooks

import (
	"encoding/json"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// This file has the rules of a chat. It relies on these documents:
//
//   - Slack, "Formatting message text" and "Text object": &, < and > are control characters, and plain URLs and some
//     mentions are parsed automatically. "Rate limits": one message a second, of at most 4,000 characters.
//   - Mattermost, "Incoming webhooks": it ignores mrkdwn, parse and link_names, always renders Markdown, links each
//     @name, and translates <!channel> and <URL|text>. It splits a text of more than 16,383 characters.
//   - Discord, "Execute Slack-Compatible Webhook": it takes the same form, and a message has at most 2,000 characters.
//
// No option and no escape works in all. So users' text stands in a code span, where Markdown does not apply, and
// loses the characters that make a mention or a link even there.
const (
	chatContentType = "application/json"
	// longestChat and longestQuote are in bytes.
	longestChat  = 2000
	longestQuote = 600
)

var (
	harmless = strings.NewReplacer("`", "'", "<", "‹", ">", "›", "&", "＆", "@", "[at]", "://", "[:]//")
	// domainDot finds the dots that could make a word the name of a host.
	domainDot = regexp.MustCompile(`\.(\pL\pL)`)
)

// quote returns text that users may have written as one line, which mentions nobody and makes no link.
func quote(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) })
	text = domainDot.ReplaceAllString(harmless.Replace(strings.Join(words, " ")), "[.]$1")
	if len(text) > longestQuote {
		text = strings.ToValidUTF8(text[:longestQuote], "") + "…"
	}
	return "`" + text + "`"
}

func chatBody(text string) ([]byte, error) {
	return json.Marshal(map[string]string{"text": text})
}

const (
	// gatherTime is the least time for which an event waits for the rest of its burst.
	gatherTime = 15 * time.Second
	// The gap between messages doubles from firstGap to longestGap, until longestGap passes without an event.
	firstGap   = time.Minute
	longestGap = 5 * time.Minute
)

// chatPace spaces the messages to a chat, so that a long outage fills no channel.
type chatPace struct {
	last time.Time
	gap  time.Duration
}

// delay returns how long to wait before the next message, which it counts as sent then.
func (p *chatPace) delay(now time.Time) time.Duration {
	if now.Sub(p.last) >= longestGap {
		p.gap = 0
	}
	delay := gatherTime
	if p.gap > 0 {
		delay = max(delay, p.last.Add(p.gap).Sub(now))
	}
	p.last, p.gap = now.Add(delay), min(max(firstGap, 2*p.gap), longestGap)
	return delay
}
