package documents

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var (
	// contentMistakes are those in the values of known fields.
	contentMistakes = []string{manifest.MistakeImage, manifest.MistakeFunction, manifest.MistakePassword, manifest.MistakeClusters, manifest.MistakeMemory}
	// ownMistakes are those that the documents show by themselves. The others conflict with the stored state.
	ownMistakes = append([]string{manifest.MistakeField}, contentMistakes...)
	// exportedMistakes are those that an export can have had in the control plane that it comes from. They must not block
	// a recovery.
	exportedMistakes = append([]string{manifest.MistakeCollection}, contentMistakes...)
	// platformMistakes are not refused to the platform's clients, which can't allow them.
	platformMistakes = append([]string{manifest.MistakeCheck, manifest.MistakeRolledBack}, contentMistakes...)
)

// decide refuses the mistakes that are new, not allowed, and not of an excused kind. It returns warnings for the others.
func decide(rq web.Request, findings []plans.Finding, excused []string) (warnings []model.Problem, _ error) {
	allowed, code := web.Allowed(rq), model.CodeConflict
	caller := rq.Standing().Caller
	var refused []model.Mistake
	for _, f := range findings {
		switch {
		case f.IsForeign && caller != nil && !caller.Rights.Has(access.Access, access.Write):
			return nil, model.Errorf(model.CodeConflict, "%s\nNothing was changed. Only an admin of all projects may allow that", f.Message)
		case !f.IsStored && !allowed.Has(f.Mistake) && !slices.Contains(excused, f.Kind):
			refused = append(refused, f.Mistake)
			if slices.Contains(ownMistakes, f.Kind) {
				code = model.CodeInvalid
			}
		case f.Warning.Message != "":
			warnings = append(warnings, f.Warning)
		}
	}
	return warnings, allowed.Refuse(code, refused...)
}

// refuseMistakes judges the write of one package or deployment, which command makes.
func refuseMistakes(rq web.Request, written manifest.Set, command storage.Command) error {
	m := model.Manifest{Deployments: written.Deployments}
	if len(written.Packages) > 0 {
		m.Package = &written.Packages[0]
	}
	var functions manifest.Functions
	functions.Add(m)
	var review *plans.Review
	info, err := rq.Look(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		review, err = plans.NewReview(r, plans.Write{Set: written, Functions: &functions})
		return err
	})
	if err != nil {
		return err
	}
	findings, err := review.Finish(rq, info.Index, subjectsAfter(rq, written, command))
	if err != nil {
		return err
	}
	var excused []string
	if isFromPlatform(rq) {
		excused = platformMistakes
	}
	warnings, err := decide(rq, findings, excused)
	for _, w := range warnings[:min(len(warnings), web.MaxWarnings)] {
		rq.Warn(strings.ReplaceAll(w.String(), `"`, "'")) // a header can't contain double quotes
	}
	return err
}

// subjectsAfter returns a function that reads the written deployments as they would be stored. Its first call tries the
// command. If the store would reject that, the subjects are empty: the write itself reports the cause, or finds that it
// is a repetition.
func subjectsAfter(rq web.Request, written manifest.Set, command storage.Command) func(key string) (plans.Subject, error) {
	var subjects map[string]plans.Subject
	return func(key string) (plans.Subject, error) {
		if subjects != nil {
			return subjects[key], nil
		}
		subjects = map[string]plans.Subject{}
		_, err := rq.Look(storage.ReadOptions{}, func(r storage.Reader) error {
			after, _, rejection := pretend(rq, r, []storage.Command{command})
			all := plans.NewSubjects(after)
			for i := 0; rejection == nil && i < len(written.Deployments); i++ {
				subject, err := all.Read(written.Deployments[i].Key)
				if err != nil {
					return err
				}
				subjects[subject.Deployment.Key] = subject
			}
			return nil
		})
		return subjects[key], err
	}
}

// isFromPlatform reports whether a write of one package or deployment may come from a client of the platform. Those use
// POST, and don't know the parameter allow.
func isFromPlatform(rq web.Request) bool { return rq.Ctx.IsPost() && web.Allowed(rq) == nil }
