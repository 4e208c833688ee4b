package plans

import (
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

var (
	// ContentMistakes are the kinds of likely mistakes in the values of known fields.
	ContentMistakes = []string{manifest.MistakeImage, manifest.MistakeFunction, manifest.MistakePassword, manifest.MistakeClusters, manifest.MistakeMemory}
	// ownMistakes are the kinds of likely mistakes that are visible in the documents alone. All other kinds are
	// conflicts with the stored state.
	ownMistakes = append([]string{manifest.MistakeField}, ContentMistakes...)
)

// RefuseFindings refuses the likely mistakes that are new, that the request does not allow, and whose kind is not in
// excused. It returns warnings for the other mistakes.
func RefuseFindings(rq web.Request, findings []Finding, excused []string) (warnings []model.Problem, _ error) {
	allowed, code := web.AllowedMistakes(rq), model.CodeConflict
	caller := rq.Authorization().Caller
	var refused []model.Mistake
	for _, f := range findings {
		switch {
		case f.HarmsOtherProject && caller != nil && !caller.Rights.Has(access.Access, access.Write):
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
