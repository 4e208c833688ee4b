package progress

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// missingSecrets holds the units that were seen to lack a Secret during a wait. The deployment's own
// status quotes only one cluster, and none after a rollback.
type missingSecrets struct {
	units map[string]model.UnitStatus
	// told holds the units and commands that news has returned.
	told map[[2]string]bool
}

// note takes the newest state of a unit. A unit that is rolled back or deleted stays listed, because
// the Secret is the reason for that.
func (m *missingSecrets) note(u model.UnitStatus) {
	id := u.DeploymentKey + "/" + u.Cluster + "/" + u.ID
	switch {
	case u.Phase == model.UnitDeleting:
	case blamesSecret(u):
		if m.units == nil {
			m.units, m.told = map[string]model.UnitStatus{}, map[[2]string]bool{}
		}
		m.units[id] = u
	case u.Revision == m.units[id].Revision:
		delete(m.units, id)
	}
}

// look reads the units of a deployment, as of index or later.
func (m *missingSecrets) look(ctx context.Context, c *client.Client, key string, index uint64) error {
	units, err := client.ListAll[model.UnitStatus](ctx, c, client.APIPath(client.Deployments, key, "units"), url.Values{"min_index": {cli.UintText(index)}})
	for _, u := range units {
		m.note(u)
	}
	return err
}

// news is text for the units that it has not told of yet.
func (m *missingSecrets) news() string {
	return m.text(func(id, command string) bool {
		fresh := !m.told[[2]string{id, command}]
		m.told[[2]string{id, command}] = true
		return fresh
	})
}

// text returns two lines for each missing Secret of the chosen units: where it is missing, and the
// command alone, so that it can be pasted.
func (m *missingSecrets) text(chosen func(id, command string) bool) string {
	type lack struct{ deployment, why, command string }
	var order []lack
	clusters := map[lack][]string{}
	for _, id := range slices.Sorted(maps.Keys(m.units)) {
		u := m.units[id]
		why, command, _ := model.CutSecretCommand(cli.Cell(show.UnitText(u)))
		if !chosen(id, command) {
			continue
		}
		l := lack{u.DeploymentKey, strings.TrimSpace(why), command}
		if clusters[l] == nil {
			order = append(order, l)
		}
		clusters[l] = append(clusters[l], u.Cluster)
	}
	var text strings.Builder
	for _, l := range order {
		fmt.Fprintf(&text, "deployment/%s in %s: %s\n  %s\n", l.deployment, model.NameList(slices.Compact(clusters[l])), l.why, l.command)
	}
	return text.String()
}

// explain ends the error of a wait with the missing Secrets. The exit code stays.
func (m *missingSecrets) explain(err error) error {
	if err == nil || len(m.units) == 0 {
		return err
	}
	all := strings.TrimSuffix(m.text(func(string, string) bool { return true }), "\n")
	if errors.Is(err, cli.ErrSilent) {
		return cli.ExitWith(cli.ExitFailure, errors.New(all))
	}
	// The error may quote the units, whose messages follow whole.
	text := model.WithoutSecretCommands(err.Error())
	for _, u := range m.units {
		why := model.WithoutSecretCommands(cli.Cell(show.UnitText(u)))
		for _, before := range []string{"; " + u.Cluster + " says ", ": " + u.Cluster + " says ", "; " + u.Cluster + ": ", ": " + u.Cluster + ": "} {
			text = strings.ReplaceAll(text, before+why, "")
		}
	}
	return &rewordedError{text + "\n" + all, err}
}

// rewordedError gives an error another text.
type rewordedError struct {
	text string
	err  error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.err }

// awaitsSecret reports whether a deployment is down only for lack of a Secret. It runs by itself
// once the user has created that, so the wait goes on. The deployment and its units arrive one by
// one, so either may be the one that says it.
func (r *rollout) awaitsSecret(d model.Deployment) bool {
	awaits := d.Status != nil && d.Status.UnitReason == model.ReasonSecretMissing
	for _, u := range r.units[d.Key] {
		if u.Phase == model.UnitDown {
			if u.LastError != "" || u.Reason != model.ReasonSecretMissing {
				return false
			}
			awaits = true
		}
	}
	return awaits && (d.Status == nil || d.Status.LastError == "")
}

// blamesSecret reports whether a unit's text says how to create a Secret.
func blamesSecret(u model.UnitStatus) bool {
	return u.LastError == "" && (u.Reason == model.ReasonSecretMissing || u.Reason == model.ReasonPullSecretSuspected)
}

// namesSecrets reports whether any function of a revision's deployment has a Secret in any cluster.
func namesSecrets(d model.Deployment) bool {
	has := model.DeploymentUnit{Functions: d.Functions}.HasSecrets()
	for _, override := range d.EnvOverrides {
		has = has || model.DeploymentUnit{Functions: override.Apply(d.Functions)}.HasSecrets()
	}
	return has
}
