package webhooks

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// TestAddressesThatAreAllowed only judges: nothing is sent anywhere.
func TestAddressesThatAreAllowed(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		networks []string
		address  string
		want     bool
	}{
		{nil, "8.8.8.8", true},
		{nil, "2606:4700::1111", true},
		{nil, "127.0.0.1", false},
		{nil, "::1", false},
		{nil, "0.0.0.0", false},
		{nil, "::", false},
		{nil, "10.1.2.3", false},
		{nil, "172.31.0.1", false},
		{nil, "172.32.0.1", true},
		{nil, "192.168.1.1", false},
		{nil, "100.100.100.200", false},
		{nil, "169.254.169.254", false},
		{nil, "168.63.129.16", false},
		{nil, "224.0.0.1", false},
		{nil, "255.255.255.255", false},
		{nil, "::ffff:127.0.0.1", false},
		{nil, "::ffff:8.8.8.8", true},
		{nil, "::127.0.0.1", false},
		{nil, "64:ff9b::7f00:1", false},
		{nil, "64:ff9b::808:808", true},
		{nil, "2002:7f00:1::1", false},
		{nil, "2001:0:7f00:1::1", false},
		{nil, "fd00:ec2::254", false},
		{nil, "fe80::1%eth0", false},
		{nil, "fec0::1", false},
		{nil, "ff02::1", false},
		{[]string{"10.1.0.0/16"}, "10.1.2.3", true},
		{[]string{"10.1.0.0/16"}, "10.2.2.3", false},
		{[]string{"10.1.0.0/16"}, "::ffff:10.1.2.3", true},
		{[]string{"10.1.0.0/16"}, "64:ff9b::a01:203", true},
		{[]string{"127.0.0.1"}, "127.0.0.1", true},
		{[]string{"127.0.0.1"}, "127.0.0.2", false},
		{[]string{"fd12::/16"}, "fd12::7", true},
		{[]string{"fe80::/10"}, "fe80::1%eth0", true},
	} {
		g, err := newGuard("chat", test.networks)
		if err != nil {
			t.Fatal(err)
		}
		if got := g.allows(netip.MustParseAddr(test.address)); got != test.want {
			t.Errorf("%s with %v: allowed %t, want %t", test.address, test.networks, got, test.want)
		}
	}
}

// TestReceiverThatIsNotAllowed gets no connection, whether its address is named or what a name
// resolves to.
func TestReceiverThatIsNotAllowed(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	r.answers(func(http.ResponseWriter, *http.Request) bool { t.Error("it got a request"); return true })
	for _, host := range []string{"127.0.0.1", "localhost"} {
		settings := w.to(r)
		settings.URL = config.Secret(strings.Replace(settings.URL.Reveal(), "127.0.0.1", host, 1))
		settings.Networks = nil
		m := New(map[string]config.Webhook{"chat": settings}, w.deps())
		got, err := m.Test(t.Context(), "chat")
		if err != nil || got.Delivered || !strings.Contains(got.Error, "webhooks.chat.networks does not allow it") || strings.Contains(got.Error, "canary") {
			t.Errorf("%s: got %+v, %v", host, got, err)
		}
	}
}

// TestOnlyWhoIsTrusted: over TLS, a receiver gets events only if a configured CA signed its
// certificate.
func TestOnlyWhoIsTrusted(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	secure, authority := r.overTLS()
	settings := w.to(r)
	settings.URL, settings.AllowHTTP = config.Secret(secure), false
	for file, want := range map[string]bool{"": false, authority: true} {
		settings.CAFile = file
		m := New(map[string]config.Webhook{"chat": settings}, w.deps())
		if got, err := m.Test(t.Context(), "chat"); err != nil || got.Delivered != want {
			t.Errorf("with the authorities in %q: got %+v, %v, want %t", file, got, err, want)
		}
	}
	if e := r.next(); e.Type != "io.oaas.pm.WebhookTest" {
		t.Errorf("got a %s", e.Type)
	}
}

func TestChoice(t *testing.T) {
	t.Parallel()
	event := model.Event{Type: model.EventWarning, Kind: "deployment", Name: "shop-eu", Reason: "RolloutFailed"}
	for _, test := range []struct {
		types, reasons, objects []string
		want                    bool
	}{
		{want: true},
		{types: []string{"Alarm"}},
		{types: []string{"Alarm", "Warning"}, want: true},
		{reasons: []string{"Rollout*"}, want: true},
		{reasons: []string{"Rollout"}},
		{objects: []string{"deployment/shop-*"}, want: true},
		{objects: []string{"deployment/shop"}},
		{objects: []string{"cluster/*"}},
		{objects: []string{"cluster/*", "deployment/*"}, want: true},
		{types: []string{"Warning"}, objects: []string{"deployment/cart"}},
		{types: []string{"Warning"}, reasons: []string{"Other", "RolloutFailed"}, objects: []string{"deployment/*-eu"}, want: true},
	} {
		if got := wants(config.Webhook{Types: test.types, Reasons: test.reasons, Objects: test.objects}, event); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}

// TestSignature is the published example of Standard Webhooks.
func TestSignature(t *testing.T) {
	t.Parallel()
	secrets, err := parseSecrets(testSecret + "\r\n\n")
	if err != nil {
		t.Fatal(err)
	}
	got := sign(secrets, "msg_p5jXN8AQM9LWM0D4loKWxJek", time.Unix(1614265330, 0), []byte(`{"test": 2432232314}`))
	if want := "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSecretsThatAreRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "\n \n", "canary", "whsec_Y2FuYXJ5", testSecret + "\ncanary canary", "whsec_" + strings.Repeat("AAAA", 30)} {
		if _, err := parseSecrets(text); err == nil || strings.Contains(err.Error(), "canary") || strings.Contains(err.Error(), "Y2Fu") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

// TestNewSecret: a secret is replaced without a restart, and without an event that the receiver
// cannot check.
func TestNewSecret(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.started("chat")
	const fresh = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
	w.writeSecret(testSecret + "\n" + fresh)
	w.happens("1")
	r.gets("1")
	w.delivered(m, 1)
	r.mu.Lock()
	r.secret = fresh
	r.mu.Unlock()
	w.happens("2")
	r.gets("2")
	w.delivered(m, 2)
	w.writeSecret(fresh)
	w.happens("3")
	r.gets("3")
	w.delivered(m, 3)
	w.writeSecret("canary")
	w.happens("4")
	w.await("an error", func() bool { return strings.Contains(m.List()[0].Error, "line 1 is not a secret") })
	w.writeSecret(fresh)
	w.clock.retry()
	r.gets("4")
}
