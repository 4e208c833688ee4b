package progress

import (
	"errors"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A unit that lacks a Secret counts as down.
// Expected: The wait goes on, unless another unit is down for another reason.
func TestWaitGoesOnWhileDownForSecret(t *testing.T) {
	t.Parallel()
	const lacksDB = "f: the Secret oaas.shop.db does not exist; to create it, run kubectl -n oaas create secret generic oaas.shop.db --from-literal=KEY=VALUE"
	var screen strings.Builder
	r := &rollout{p: commands{&cli.Env{Err: &screen}}, order: []string{"D"}, live: true}
	r.reset()
	var d model.Deployment
	d.Key, d.Condition = "D", model.DeploymentDown
	unit := model.UnitStatus{DeploymentKey: "D", Cluster: "east", Phase: model.UnitDown, UnitCall: model.UnitCall{Reason: model.ReasonSecretMissing, Message: lacksDB}}
	r.deployments["D"], r.units["D"] = d, map[string]model.UnitStatus{"east/u": unit}
	r.secrets.note(unit)
	if done, err := r.outcome(); done {
		t.Errorf("the wait ended with %v", err)
	}
	r.show()
	r.show()
	if got := screen.String(); strings.Count(got, "kubectl") != 1 || !strings.Contains(got, "KEY=VALUE\n\x1b[?7l") {
		t.Errorf("a terminal got %q, want the command once, above the table", got)
	}
	r.units["D"]["west/u"] = model.UnitStatus{Phase: model.UnitDown, UnitCall: model.UnitCall{Message: "container crashed"}}
	if done, _ := r.outcome(); !done {
		t.Error("the wait goes on although a container crashed")
	}
	other := unit
	other.Cluster = "west"
	r.secrets.note(other)
	testtext.Equal(t, r.secrets.explain(errors.New("east says "+lacksDB+"; more")).Error(),
		"east says f: the Secret oaas.shop.db does not exist; more\ndeployment/D in east, west: "+strings.Replace(lacksDB, "run ", "run\n  ", 1))
	// The user has created the Secret, and something else is wrong.
	unit.Reason, unit.Message = "", "container crashed"
	other.Reason, other.Message = "", ""
	r.secrets.note(other)
	r.secrets.note(unit)
	testtext.Equal(t, r.secrets.explain(errors.New("down")).Error(), "down")
}

// Fault: The name of an image is mistyped, and its function has a pull secret.
// Expected: The wait ends once the deployment is down, and gives the reason once, with the command.
func TestWaitEndsWhenImageIsNotPulled(t *testing.T) {
	t.Parallel()
	const why = "image img:1 cannot be pulled: not found; check the Secret oaas.default.hub; to create it, run"
	const command = "kubectl -n oaas create secret docker-registry oaas.default.hub --docker-server=HOST"
	r := &rollout{order: []string{"D"}}
	r.reset()
	var d model.Deployment
	d.Key, d.Condition = "D", model.DeploymentDown
	unit := model.UnitStatus{DeploymentKey: "D", Cluster: "east", Phase: model.UnitDown, UnitCall: model.UnitCall{Reason: model.ReasonPullSecretSuspected, Message: why + " " + command}}
	r.deployments["D"], r.units["D"] = d, map[string]model.UnitStatus{"east/u": unit}
	r.secrets.note(unit)
	const end = "\ndeployment/D in east: " + why + "\n  " + command
	testtext.Equal(t, r.secrets.explain(errors.New("waiting for east; east says "+unit.Message+"; more")).Error(), "waiting for east; more"+end)
	done, err := r.outcome()
	if !done || err == nil {
		t.Fatalf("got done %t and the error %v, want a failure", done, err)
	}
	testtext.Equal(t, r.secrets.explain(err).Error(), "deployment/D is down"+end)
}
