package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// submission hands a set to the server, which alone decides what it changes and whether it is refused. The command line
// only divides a large set into batches, and has them all judged before it lets the first be stored.
type submission struct {
	p   commands
	c   *client.Client
	set *LoadedDocuments
	// form has what all batches have in common.
	form    manifest.Batch
	options plans.ApplyOptions

	bundles *bundles
	limit   int
	isTied  bool
}

func (p commands) newSubmission(c *client.Client, set *LoadedDocuments, deletions []manifest.Deletion, options plans.ApplyOptions) *submission {
	return &submission{p: p, c: c, set: set, options: options, bundles: newBundles(set, deletions), limit: batchBytes}
}

// preview returns the answers of a dry run.
func (s *submission) preview(ctx context.Context, detail manifest.Detail) (answers []plans.ApplyResult, _ error) {
	err := s.attempt(ctx, func(batches [][]*bundle) (err error) {
		answers, err = s.validate(ctx, batches, detail)
		return err
	})
	return answers, err
}

// store stores the set, and calls tell with the answer to each batch. It uploads the modules once the set has passed.
func (s *submission) store(ctx context.Context, tell func(plans.ApplyResult) error) error {
	var batches [][]*bundle
	var answers []plans.ApplyResult
	isStored := false
	err := s.attempt(ctx, func(divided [][]*bundle) (err error) {
		batches = divided
		if isStored = len(batches) == 1 && !s.set.modules.lacksSome(); !isStored {
			answers, err = s.validate(ctx, batches, manifest.DetailOutcomes)
			return err
		}
		answers = make([]plans.ApplyResult, 1)
		answers[0], err = s.send(ctx, batches[0], s.formOf(0), false)
		return err
	})
	if err == nil {
		err = s.p.uploadModules(ctx, s.c, s.set.modules)
	}
	for i := 0; i < len(batches) && err == nil; i++ {
		if !isStored && slices.ContainsFunc(answers[i].Items, func(t plans.ItemResult) bool { return t.IsChange() }) {
			if answers[i], err = s.send(ctx, batches[i], s.formOf(i), false); err != nil && i > 0 {
				return fmt.Errorf("only the documents above are stored: %w", err)
			}
		}
		if err == nil {
			err = tell(answers[i])
		}
	}
	return err
}

// attempt calls try with the batches. It calls it again if another division may help, or if the user allows a mistake.
func (s *submission) attempt(ctx context.Context, try func(batches [][]*bundle) error) error {
	err := s.p.Allowing(ctx, &s.options.Allowed, func() error {
		for {
			batches, err := s.bundles.divide(s.limit)
			if err != nil {
				return err
			}
			switch err = try(batches); {
			case model.CodeOf(err) == model.CodeTooLarge && len(batches) < len(s.bundles.all) && s.limit > singleWriteBytes:
				s.limit /= 4 // the node, or a proxy, takes less
			case model.CodeOf(err) == model.CodeConflict && len(batches) > 1 && !s.isTied:
				s.isTied = true
				if err := s.bundles.tieToStored(ctx, s.c, s.set); err != nil {
					return err
				}
			default:
				return err
			}
		}
	})
	if err == nil {
		s.set.modules.warnOfUnread(s.p.Env)
	}
	return s.explain(ctx, err)
}

// explain adds to a refusal what only the command line knows: the flags, and the positions in the files.
func (s *submission) explain(ctx context.Context, err error) error {
	if model.CodeOf(err) == model.CodeInvalid && !s.options.Force {
		if added, _ := (&manifest.Set{UnrunnableDocuments: s.set.doubts}).Unrunnable(ctx, s.c); len(added) > 0 {
			return model.Invalid(s.set.modules.explain(added))
		}
	}
	refused, ok := errors.AsType[*model.Error](err)
	if !ok || len(refused.Problems) == 0 {
		return err
	}
	id, own := aboutOne(*refused)
	if id == "" {
		return err
	}
	return fmt.Errorf("apply %s: %w%s", id, own, ForceHint(err, s.options.Force))
}

// aboutOne returns KIND/NAME of the one document that a refusal is about, and the refusal without that name. The name is
// empty if there is no such document.
func aboutOne(refused model.Error) (id string, _ *model.Error) {
	id, _, _ = strings.Cut(refused.Problems[0].Path, ": ")
	kind, name, isDocument := strings.Cut(id, "/")
	var problems []model.Problem
	for _, p := range refused.Problems {
		subject, field, _ := strings.Cut(p.Path, ": ")
		if !isDocument || subject != id {
			return "", nil
		}
		if field != "" {
			problems = append(problems, model.Problem{Path: field, Message: p.Message})
		}
	}
	refused.Problems = problems
	refused.Message = strings.TrimPrefix(strings.TrimPrefix(refused.Message, model.About(kind, name)+": "), id+": ")
	return id, &refused
}

// validate makes a dry run of each batch.
func (s *submission) validate(ctx context.Context, batches [][]*bundle, detail manifest.Detail) ([]plans.ApplyResult, error) {
	done := s.p.NewCounter("checked")
	defer done.Clear()
	answers, usage := make([]plans.ApplyResult, len(batches)), map[string]model.ProjectUsage{}
	for i, from := range batches {
		batch := s.formOf(i)
		batch.Detail = detail
		if len(batches) > 1 {
			batch.Prior = manifest.PriorBatches{Packages: s.bundles.earlier(from), Targets: s.targets(from), Usage: usage}
		}
		var err error
		if answers[i], err = s.send(ctx, from, batch, true); err != nil {
			return nil, err
		}
		maps.Copy(usage, answers[i].Usage)
		for range answers[i].Items {
			done.Add()
		}
	}
	return answers, nil
}

// targets returns the names of the set's clusters and environments, if a batch has deployments that may name them.
func (s *submission) targets(batch []*bundle) []string {
	if !slices.ContainsFunc(batch, func(b *bundle) bool { return b.hasDeployments }) {
		return nil
	}
	return s.set.targets.Names()
}

// formOf returns a batch without its documents. The unknown fields of the whole set go with the first one.
func (s *submission) formOf(batch int) manifest.Batch {
	form := s.form
	if batch == 0 {
		form.UnknownFields = s.set.unknown
	}
	return form
}

func (s *submission) send(ctx context.Context, from []*bundle, batch manifest.Batch, dryRun bool) (plans.ApplyResult, error) {
	if err := fill(&batch, s.set, from); err != nil {
		return plans.ApplyResult{}, err
	}
	options := s.options
	options.DryRun, options.Project = dryRun, from[0].project
	return plans.Apply(ctx, s.c, batch, options)
}

// documents encodes a set for a submission. Its modules must have their URLs. The caller closes the result.
func (s *Manifests) documents() (*LoadedDocuments, error) {
	set := newLoadedDocuments()
	set.doubts, set.unknown, set.images, set.modules = s.UnrunnableDocuments, s.unknown, s.images, s.Modules
	maps.Copy(set.printed, s.Printed)
	err := set.add(model.Manifest{Clusters: s.Clusters, Versions: s.Versions, Deployments: s.Deployments, RuntimeStates: s.RuntimeStates})
	for i := 0; i < len(s.Packages) && err == nil; i++ {
		err = set.add(model.Manifest{Package: &s.Packages[i]})
	}
	return set, err
}
