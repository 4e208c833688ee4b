// Package sitetext has what get and describe say about a site: the state of its agent, whether it would start
// offline, and the steps that make it do so.
package sitetext

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Agent describes a site's agent. It returns "" for nil.
func Agent(a *model.AgentStatus, now time.Time) string {
	switch {
	case a == nil:
		return ""
	case a.Since.IsZero():
		return "never connected"
	case a.Revoked && !a.Connected:
		return fmt.Sprintf("revoked (%s)", a.Version)
	}
	state, lack := "offline", ""
	if a.Connected {
		state = "connected"
	}
	if a.LacksAuthorities {
		lack = "; has not stored the present certificate authorities"
	}
	return fmt.Sprintf("%s for %s (%s)%s", state, cli.Age(now, &a.Since), a.Version, lack)
}

// Kubectl says whether a site has consented to kubectl. It returns "" for nil.
func Kubectl(a *model.AgentStatus) string {
	switch {
	case a == nil:
		return ""
	case a.Kubectl:
		return "yes, for admins; see oprc-pm clusters kubeconfig"
	}
	return "no, the site has not consented"
}
