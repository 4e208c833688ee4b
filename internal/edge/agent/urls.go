package agent

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// DefaultCRMURL is the URL of the CRM's Kubernetes Service if the CRM was installed as our guide describes. It works
// from pods in the CRM's namespace.
const DefaultCRMURL = "http://oprc-crm:8088"

// CRMAddr returns the HOST:PORT of a CRM's URL.
func CRMAddr(crmURL string) (string, error) {
	u, err := url.Parse(crmURL)
	if err != nil || u.Hostname() == "" || strings.TrimSuffix(crmURL, "/") != "http://"+u.Host {
		return "", errors.New("must be http://HOST:PORT, such as " + DefaultCRMURL)
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")), nil
}

// ValidateServerURL validates a URL of the control plane, and reports whether it points to the caller's own machine.
func ValidateServerURL(server string) (loopback bool, _ error) {
	u, err := url.Parse(server)
	if err != nil || u.Hostname() == "" || u.User != nil || strings.ContainsAny(server, "?#,") {
		return false, errors.New("must be a URL such as https://pm.example.com")
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero address
	loopback = strings.EqualFold(u.Hostname(), "localhost") || ip.IsLoopback() || ip.IsUnspecified()
	if strings.HasPrefix(server, "https://") || strings.HasPrefix(server, "http://") && loopback {
		return loopback, nil
	}
	return loopback, errors.New("must begin with https://, because anybody on the way could otherwise take over the site")
}
