package documents

import (
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var (
	// exportedMistakes are the kinds of likely mistakes that are tolerated in documents from an export. The control
	// plane that they come from may already have had these mistakes, and refusing them would block a recovery.
	exportedMistakes = append([]string{manifest.MistakeCollection, manifest.MistakeConstraint}, plans.ContentMistakes...)
	// surprises are the kinds of likely mistakes that only an apply without a version is refused for.
	surprises = []string{manifest.MistakeFollowers, manifest.MistakePinned, manifest.MistakeUnpinned}
	// platformMistakes are the kinds of likely mistakes that are accepted from the platform's clients, because those
	// clients can't send the parameter that allows a mistake.
	platformMistakes = append([]string{manifest.MistakeCheck, manifest.MistakeRolledBack}, plans.ContentMistakes...)
)

// refuseMistakes checks the write of one package or deployment for likely mistakes, and refuses it or adds warnings.
// command is the command that would make the write.
func refuseMistakes(rq web.Request, written manifest.Set, command storage.Command) error {
	m := model.Manifest{Deployments: written.Deployments}
	if len(written.Packages) > 0 {
		m.Package = &written.Packages[0]
	}
	var functions manifest.FunctionChecker
	functions.Add(m)
	var review *plans.Review
	info, err := rq.ViewWithoutHeaders(storage.ReadOptions{}, func(r storage.Reader) (err error) {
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
	warnings, err := plans.RefuseFindings(rq, findings, excused)
	for _, w := range warnings[:min(len(warnings), web.MaxWarnings)] {
		rq.Warn(strings.ReplaceAll(w.String(), `"`, "'")) // a header can't contain double quotes
	}
	return err
}

// subjectsAfter returns a function that reads the written deployments as they would be stored. On its first call, that
// function tries the command on an in-memory overlay of the state. If the store would reject the command, the function
// returns zero values and no error. The real write then either reports the rejection, or succeeds as the retry of an
// earlier request.
func subjectsAfter(rq web.Request, written manifest.Set, command storage.Command) func(key string) (plans.Subject, error) {
	var subjects map[string]plans.Subject
	return func(key string) (plans.Subject, error) {
		if subjects != nil {
			return subjects[key], nil
		}
		subjects = map[string]plans.Subject{}
		_, err := rq.ViewWithoutHeaders(storage.ReadOptions{}, func(r storage.Reader) error {
			after, _, rejection := plans.ApplyToOverlay(rq, r, []storage.Command{command})
			all := plans.NewSubjectReader(after)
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

// isFromPlatform reports whether a write of one package or deployment may come from one of the platform's own clients.
// Those clients use POST, and never send the query parameter "allow".
func isFromPlatform(rq web.Request) bool { return rq.Ctx.IsPost() && web.AllowedMistakes(rq) == nil }
