package apply

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/plantable"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// warnOfStakes warns if a change is on hold because it would lose objects, and lists the user's
// options.
func (p commands) warnOfStakes(d model.Plan) {
	if d.Waits != "" {
		p.Errorf("warning: deployment/%s waits: %s\n", d.ID, cli.Cell(d.Waits))
		for _, way := range d.Ways {
			p.Errorf("  %s\n", plantable.Indented(way))
		}
	}
}

// warnOfAllStakes calls warnOfStakes for the changes that applying a set would make. It also shows their waves, and the
// deployments outside the files that change.
func (p commands) warnOfAllStakes(found planSet) {
	for _, pkg := range found.Packages {
		p.tellOthers(pkg)
	}
	for _, d := range found.all() {
		if p.warnOfStakes(d); d.Group == nil {
			p.tellWaves("deployment/"+d.ID, d, "would change", "would be")
		}
	}
	for _, d := range plans.OneOfEachGroup(found.all()) {
		if len(d.Group.Changing) > 0 {
			p.Errorf("%s\n", cli.Cell(d.Group.Text()))
		}
		p.tellWaves("group "+d.Group.Name, d, "would change", "would be")
		p.warnOfGroup(d.Group)
	}
}

// tellOthers names the deployments outside the files that would change with their package.
func (p commands) tellOthers(pkg model.PackagePlan) {
	if pkg.Would != "update" {
		return
	}
	for _, d := range pkg.Deployments {
		if len(d.Changes) > 0 && !d.Unaffected {
			p.Errorf("deployment/%s is not in the files, but would roll out the change of package/%s\n", d.ID, pkg.ID)
		}
	}
	if pkg.Omitted > 0 {
		p.Errorf("%s of package/%s may change too\n", model.Counted(pkg.Omitted, "more deployment"), pkg.ID)
	}
}

// tellWaves prints the waves and the holds of a deployment or a group. changes and is are the verbs for them.
func (p commands) tellWaves(subject string, d model.Plan, changes, is string) {
	if len(d.Waves) > 0 {
		p.Errorf("%s %s in waves: %s\n", subject, changes, progress.WavesText(d.Waves))
	}
	for _, held := range d.Held {
		p.Errorf("%s %s %s\n", subject, is, cli.Cell(held))
	}
}

// tellStakes is TellStakes after apply. It asks only about the deployments that may have something to tell.
func (p commands) tellStakes(ctx context.Context, c *client.Client, sent *Sent, lose bool) error {
	for i, d := range sent.Deployments {
		if !sent.troubled[d.Key] && !lose {
			continue
		}
		if err := TellStakes(ctx, p.Env, c, sent.Deployments[i:i+1], lose); err != nil {
			return err
		}
	}
	return nil
}

// TellStakes reports which of the applied deployments are on hold because their change would lose
// objects, or because their secrets can't be set. With lose it allows the loss.
func TellStakes(ctx context.Context, env *cli.Env, c *client.Client, applied []progress.Applied, lose bool) error {
	p := commands{env}

	for i := range applied {
		if !applied[i].Changed && !applied[i].Repackaged && !lose {
			continue
		}
		planned, err := plans.Get(ctx, c, applied[i].Key)
		switch {
		case client.IsNotFound(err) || model.CodeOf(err) == model.CodeUnavailable:
			continue
		case err != nil:
			return fmt.Errorf("plan deployment/%s: %w", applied[i].Key, err)
		case planned.Reason == plan.ReasonInvalidSecrets, planned.Reason == plan.ReasonObjectsInMemory, planned.Reason == model.ReasonNoVolume, planned.NeedsAccess:
			p.Errorf("warning: deployment/%s cannot be placed (%s): %s\n", planned.ID, cli.Cell(planned.Reason), cli.Cell(planned.Message))
		case planned.Waits == "":
		case !lose, len(planned.Ways) == 0: // without ways it does not wait for objects
			p.warnOfStakes(planned)
		default:
			result, err := c.ActOnDeployment(ctx, applied[i].Key, client.ActionLoseObjects, client.WriteOptions{})
			if err != nil {
				return fmt.Errorf("let deployment/%s lose objects: %w", applied[i].Key, err)
			}
			p.Printf("deployment/%s may lose objects by this change\n", applied[i].Key)
			applied[i].Index, applied[i].Generation = result.Index, result.Generation
		}
	}
	return nil
}

// warnOfGroup warns if a group would hold its releases.
func (p commands) warnOfGroup(g *model.GroupPlan) {
	if g.Warning != "" {
		p.Errorf("warning: %s\n", cli.Cell(g.Warning))
	}
}

// LoseObjectsFlag declares --lose-objects.
func LoseObjectsFlag(cmd *cobra.Command, lose *bool) {
	cmd.Flags().BoolVar(lose, "lose-objects", false, "allow the change to delete data grids and the objects in them")
}
