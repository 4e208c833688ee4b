package apply

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// Sent is the result of applying a set.
type Sent struct {
	// clusters that were created or changed. An unchanged cluster may have been down for a long
	// time, which has nothing to do with this file.
	clusters    []string
	Deployments []progress.Applied
	// followers are the deployments outside the files that change with their package.
	followers []progress.Applied
	// troubled has the keys of the deployments that can't be placed, or whose change waits.
	troubled map[string]bool
}

// report prints the answers to the writes of a set.
type report struct {
	Sent
	*submission
	effects *cli.ClusterWrites
	// outcomes has that of each package, and packages the package of each deployment.
	outcomes, packages map[string]string
	// rolling holds the plans of the deployments whose units change with their package.
	rolling []model.Plan
}

// apply stores the set and prints the result for each document.
func (s *submission) apply(ctx context.Context) (Sent, error) {
	r := &report{submission: s, effects: s.p.NewClusterWrites(), outcomes: map[string]string{}, packages: s.set.packagesOfDeployments()}
	r.troubled = map[string]bool{}
	defer s.p.EndWarnings()
	defer r.effects.End()
	err := s.store(ctx, func(answer plans.ApplyResult) error { return r.tell(ctx, answer) })
	return r.Sent, err
}

func (r *report) tell(ctx context.Context, answer plans.ApplyResult) error {
	warnings := map[string][]string{}
	for i := range answer.Items {
		warnings[answer.Items[i].ID()] = nil
	}
	// A warning about a whole document is printed with it.
	answer.Problems = slices.DeleteFunc(answer.Problems, func(p model.Problem) bool {
		earlier, isOwn := warnings[p.Path]
		if isOwn {
			warnings[p.Path] = append(earlier, p.Message)
		}
		return isOwn
	})
	r.p.tellProblems(answer)
	r.rolling = nil
	for i := range answer.Items {
		t := &answer.Items[i]
		result := client.WriteResult{Status: t.Outcome, Effects: t.Effects, Meta: client.Meta{Warnings: warnings[t.ID()]}}
		switch {
		case t.Outcome == manifest.DeletionSkippedOtherPackage: // it has moved to another package in the meantime
		case t.Outcome == manifest.DeletionDone, t.Outcome == manifest.DeletionNotFound:
			r.p.Printf("%s deleted\n", t.ID())
		case t.Kind == manifest.KindCluster:
			if r.effects.Print(t.Name, result); t.IsChange() {
				r.clusters = append(r.clusters, t.Name)
			}
		case t.Kind == manifest.KindDeployment:
			r.tellDeployment(t, result, answer.Index)
		case t.Kind == manifest.KindPackage:
			r.outcomes[t.Name] = t.Outcome
			fallthrough
		default:
			r.p.PrintWritten(t.Kind, t.Name, result)
		}
	}
	if r.form.OverwriteManualState {
		return nil
	}
	r.tellFollowers(answer)
	return r.tellLostImages(ctx, answer)
}

// tellProblems prints the warnings of an answer, and the switches that stay.
func (p commands) tellProblems(answer plans.ApplyResult) {
	for _, problem := range answer.Problems {
		p.Warn(problem.Path, problem.Message)
	}
	p.Tell(answer.KeptHolds)
}

func (r *report) tellDeployment(t *plans.ItemResult, result client.WriteResult, index uint64) {
	outcome := r.outcomes[r.packages[t.Name]]
	r.Deployments = append(r.Deployments, progress.Applied{
		Key: t.Name, Index: index, Generation: t.Generation, Repackaged: outcome != "" && outcome != "unchanged", Changed: t.IsChange(),
		Contents: t.Contents,
	})
	if t.Plan != nil && (t.Plan.Reason != "" || t.Plan.Waits != "") {
		r.troubled[t.Name] = true
	}
	rolls := outcome == "updated" && t.Outcome != "created" && !r.form.OverwriteManualState && t.Plan != nil && len(t.Plan.Changes) > 0
	if rolls && !t.IsChange() {
		result.Status = "rolls out the change of its package"
	}
	r.p.PrintWritten(t.Kind, t.Name, result)
	if rolls {
		r.tellRolling(*t.Plan)
	}
}

func (r *report) tellRolling(planned model.Plan) {
	if r.rolling = append(r.rolling, planned); planned.Group == nil {
		r.p.tellWaves("deployment/"+planned.ID, planned, "changes", "is")
	}
}

// tellFollowers names the deployments outside the files that change with their packages, and then each group that changes.
// One without a plan counts as changing, so that --wait does not end too early.
func (r *report) tellFollowers(answer plans.ApplyResult) {
	for i := range answer.Items {
		for _, d := range answer.Items[i].OtherDeployments {
			if d.Would != "" && len(d.Changes) == 0 {
				continue
			}
			r.followers = append(r.followers, progress.Applied{Key: d.ID, Index: answer.Index, Generation: d.Generation, Repackaged: true, Contents: d.Contents})
			switch {
			case d.Would == "":
				r.p.Errorf("deployment/%s is not in the files, but may roll out the change of its package\n", d.ID)
			case !d.Unaffected:
				r.p.Errorf("deployment/%s is not in the files, but rolls out the change of its package\n", d.ID)
				r.tellRolling(d.Plan)
			}
		}
	}
	for _, planned := range plans.OneOfEachGroup(r.rolling) {
		r.p.Errorf("%s\n", cli.Cell(planned.Group.Text()))
		r.p.tellWaves("group "+planned.Group.Name, planned, "changes", "is")
	}
}

// tellLostImages names the deployments outside the files that keep another image than --image says.
func (s *submission) tellLostImages(ctx context.Context, answer plans.ApplyResult) error {
	given := s.set.images
	for i := range answer.Items {
		t := &answer.Items[i]
		if !given.areGiven() || t.Outcome != "updated" || len(t.OtherDeployments) == 0 {
			continue
		}
		present, err := s.c.ListDeployments(ctx, url.Values{"package_name": {t.Name}})
		if err != nil {
			return fmt.Errorf("list deployments of package/%s: %w", t.Name, err)
		}
		for _, d := range present {
			if !given.described[d.Key] && d.DeletionRequestedAt == nil && d.PinnedTo() == 0 {
				s.p.warnOfLostImages(given, d)
			}
		}
	}
	return nil
}

// tellPreview prints the warnings of a dry run, and what the writes to clusters would cause.
func (s *submission) tellPreview(ctx context.Context, answers []plans.ApplyResult) error {
	defer s.p.EndWarnings()
	var effects manifest.Effects
	for _, answer := range answers {
		s.p.tellProblems(answer)
		for i := range answer.Items {
			effects.Add(answer.Items[i].Name, answer.Items[i].Effects)
		}
		if err := s.tellLostImages(ctx, answer); err != nil {
			return err
		}
	}
	s.p.Tell(effects.Lines(false))
	return nil
}

// ForceHint suggests --force if a package was refused for dropping a deployed class.
func ForceHint(err error, forced bool) string {
	if forced || !client.IsDeployedClassConflict(err) {
		return ""
	}
	return "\n--force stores it anyway: those deployments keep running unchanged"
}
