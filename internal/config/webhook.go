package config

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Webhook is a URL that events are posted to.
type Webhook struct {
	// The URL may contain a token, so only its host is ever shown.
	URL Secret `yaml:"url" default:"" must:"target" example:"https://hooks.example.com/oprc"`
	// With cloudevents, each event is one signed request, for programs. With slack, events become
	// short messages for an incoming webhook of Slack or Mattermost, and secret_file is optional.
	Format string `yaml:"format" default:"cloudevents" must:"cloudevents|slack"`
	// This file holds the secret that signs each delivery: whsec_ followed by 24 to 64 bytes in
	// base64. It is reread when it changes. If it has several secrets, one per line, each of them
	// signs, so that you can rotate them.
	SecretFile string `yaml:"secret_file" default:"" example:"/etc/oprc-pm/webhook.secret"`
	// Only events of these types (Normal, Warning, Alarm) are sent. If empty, all types are sent.
	Types []string `yaml:"types" default:"" must:"severity" example:"[Warning, Alarm]"`
	// Only events with one of these reasons, such as FailoverBraked, are sent; * matches any text.
	// If empty, all reasons are sent.
	Reasons []string `yaml:"reasons" default:"" must:"pattern"`
	// Only events about one of these objects are sent, such as deployment/shop-*, cluster/edge-1,
	// package/* or node/*. If empty, events about all objects are sent.
	Objects []string `yaml:"objects" default:"" must:"object" protects:"true"`
	// The receiver may be in these loopback, private or link-local networks, such as 10.0.0.0/8.
	// Events are sent only to these networks and to public addresses, whatever a name resolves to.
	Networks []string `yaml:"networks" default:"" must:"network"`
	// If true, an http:// URL is allowed, although the events can then be intercepted.
	AllowHTTP bool `yaml:"allow_http" default:"false"`
	// This file holds the authorities for the receiver's certificate. If empty, the system's are
	// used.
	CAFile string `yaml:"ca_file" default:"" protects:"true"`
	// The node waits this long for a response.
	Timeout time.Duration `yaml:"timeout" default:"10s" must:">=100ms <=2m"`
}

// FormatSlack is the Webhook.Format for the incoming webhooks of Slack and Mattermost.
const FormatSlack = "slack"

// DefaultWebhook returns the default settings of a webhook.
func DefaultWebhook() Webhook {
	var w Webhook
	setDefaults(reflect.ValueOf(&w).Elem())
	return w
}

// webhooks validates the webhooks.
func (v *validator) webhooks(webhooks map[string]Webhook) {
	for _, name := range slices.Sorted(maps.Keys(webhooks)) {
		webhook, key := webhooks[name], "webhooks."+name
		v.wrap(key, checkCertificateName(name))
		for _, s := range settingsOf(reflect.ValueOf(&webhook).Elem(), key) {
			v.wrap(s.key, s.check())
		}
		v.check(webhook.SecretFile != "" || webhook.Format == FormatSlack, key+".secret_file",
			"must name a file with a secret: echo whsec_$(openssl rand -base64 32) > FILE; for a chat, set format: slack instead")
		plain := strings.HasPrefix(strings.ToLower(webhook.URL.Reveal()), "http:")
		v.check(!plain || webhook.AllowHTTP, key+".url", "must begin with https://; allow_http: true sends in clear")
	}
}

// checkTarget accepts http and https with a host. Its errors do not quote the URL.
func checkTarget(text string) error {
	u, err := url.Parse(text)
	switch {
	case text == "":
		return errors.New("must be given")
	case err != nil:
		return errors.New("is not a URL")
	case u.Scheme != "http" && u.Scheme != "https":
		return errors.New("must begin with https://")
	case u.Hostname() == "":
		return errors.New("names no host")
	case u.User != nil:
		return errors.New("must not contain a user or password: deliveries are signed instead")
	case u.Fragment != "":
		return errors.New("must not contain #")
	}
	return nil
}

func checkSeverity(text string) error {
	if words := []string{"Normal", "Warning", "Alarm"}; !slices.Contains(words, text) {
		return fmt.Errorf("must be %s, is %q", orList(words), text)
	}
	return nil
}

// checkPattern accepts a pattern in which * matches any text.
func checkPattern(text string) error {
	if _, err := path.Match(text, ""); err != nil || text == "" {
		return fmt.Errorf("%q is not a valid pattern (* matches any text)", text)
	}
	return nil
}

// checkObject accepts KIND/NAME with * in the name.
func checkObject(text string) error {
	kind, name, found := strings.Cut(text, "/")
	if kinds := []string{"deployment", "cluster", "package", "node"}; !found || name == "" || !slices.Contains(kinds, kind) {
		return fmt.Errorf("%q must be KIND/NAME, with * for any part of the name; kinds are %s", text, strings.Join(kinds, ", "))
	}
	return checkPattern(name)
}
