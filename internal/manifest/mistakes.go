package manifest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// The kinds of likely mistakes in documents. The server refuses such a mistake unless the user accepts it with the flag
// --allow, whose values each begin with one of these kinds.
const (
	MistakeField      = "field"
	MistakeImage      = "image"
	MistakeFunction   = "function"
	MistakePassword   = "password"
	MistakeClusters   = "clusters"
	MistakeCheck      = "check"
	MistakeRolledBack = "rolled-back"
	MistakeCollection = "collection"
	MistakeMemory     = "memory"
	// MistakeStale is a document that was printed by get before somebody else changed it.
	MistakeStale = "stale"
	// The three ways in which an apply without --version may surprise its author.
	MistakeFollowers = "followers"
	MistakePinned    = "pinned"
	MistakeUnpinned  = "unpinned"
	// MistakeConstraint is a version that a dependent rules out.
	MistakeConstraint = "constraint"
	// MistakeUntested is a promotion whose targets would not run what its sources have tested.
	MistakeUntested = "untested"
)

// UnknownField is a field of a document that its type does not have.
type UnknownField struct {
	// Where names the document, and Path is the field's path within it.
	Where string `json:"where,omitempty"`
	Path  string `json:"path"`
	// Hint suggests a known field with a similar name (see model.FieldHint), or is empty.
	Hint string `json:"hint,omitempty"`
}

// Name returns the last part of the path.
func (f UnknownField) Name() string { return f.Path[strings.LastIndexByte(f.Path, '.')+1:] }

// UnknownFields returns the unknown fields of a document.
func UnknownFields(where string, m model.Manifest) (fields []UnknownField) {
	for _, path := range m.Unknown {
		fields = append(fields, UnknownField{Where: where, Path: path, Hint: m.FieldHint(path)})
	}
	return fields
}

// UnknownFieldsOf returns the unknown fields that the decoder of a T has found.
func UnknownFieldsOf[T any](paths []string) (fields []UnknownField) {
	for _, path := range paths {
		fields = append(fields, UnknownField{Path: path, Hint: model.FieldHint[T](path)})
	}
	return fields
}

// MisspelledFields returns a mistake for each unknown field whose name is similar to a known one. Other unknown fields
// are not mistakes, because newer platforms add fields.
func MisspelledFields(fields []UnknownField) (mistakes []model.Mistake) {
	for _, f := range fields {
		if f.Hint == "" {
			continue
		}
		message := strings.TrimPrefix(f.Where+": "+f.Path, ": ") + ": is not a known field" + f.Hint
		mistakes = append(mistakes, model.Mistake{Kind: MistakeField, Subject: f.Name(), Message: message})
	}
	return mistakes
}

// HasNoFunctionMistakes reports whether all functions of a package have code, and none has a credential in its config.
// It is a fast path without allocations, which lets the write of such a package skip the full search for mistakes.
func HasNoFunctionMistakes(p *model.Package) bool {
	for i := range p.Functions {
		if !hasCode(p.Functions[i].ProvisionConfig) {
			return false
		}
		for key, value := range p.Functions[i].Config {
			if isCredential(key, value) {
				return false
			}
		}
	}
	return true
}

// NewMistakes returns the mistakes in the functions of the checked documents (those that Problems and StoredProblems
// would report), except those that the stored versions of the documents already have. A stored document that can't be
// read counts as missing.
func (e *FunctionChecker) NewMistakes(ctx context.Context, c Stored) []model.Mistake {
	var mistakes []model.Mistake
	for _, one := range e.found {
		stored := storedWithoutCode(ctx, c, one)
		for _, function := range e.left(one) {
			if !stored[function] {
				message := fmt.Sprintf("%s/%s: %s: %s", one.kind, one.name, function, nothingToRun)
				mistakes = append(mistakes, model.Mistake{Kind: MistakeImage, Subject: function, Message: message})
			}
		}
	}
	return append(mistakes, e.named.added(ctx, c)...)
}

// storedWithoutCode returns the functions of the stored package or deployment that have no code.
func storedWithoutCode(ctx context.Context, c Stored, of withoutCode) map[string]bool {
	without := map[string]bool{}
	if of.kind == KindPackage {
		p, _ := c.GetPackage(ctx, of.name)
		for i := range p.Functions {
			without[p.Functions[i].Key] = !hasCode(p.Functions[i].ProvisionConfig)
		}
		return without
	}
	d, _ := c.GetDeployment(ctx, of.name)
	for _, f := range d.Functions {
		without[f.FunctionKey] = !hasCode(f.ProvisionConfig)
	}
	return without
}

// added returns a mistake for each function that a deployment names but its package doesn't define, unless the stored
// deployment already has that mistake.
func (n *namedFunctions) added(ctx context.Context, c Stored) (mistakes []model.Mistake) {
	stored := map[string]functionKeys{}
	for _, one := range n.named {
		if one.overridden || n.defined[one.pkg][one.function] != nil {
			continue
		}
		before, isRead := stored[one.pkg]
		if !isRead {
			if p, err := c.GetPackage(ctx, one.pkg); err == nil {
				before = keysOf(&p)
			}
			stored[one.pkg] = before
		}
		known, isDescribed := n.defined[one.pkg]
		if !isDescribed {
			known = before
		}
		if known == nil || known[one.function] != nil { // the write reports a missing package
			continue
		}
		d, _ := c.GetDeployment(ctx, one.deployment)
		wasNamed := slices.ContainsFunc(d.Functions, func(f model.FunctionDeploymentSpec) bool { return f.FunctionKey == one.function })
		if !wasNamed || before[one.function] != nil {
			message := one.where() + ": " + one.undefined(known, len(mistakes))
			mistakes = append(mistakes, model.Mistake{Kind: MistakeFunction, Subject: one.function, Message: message})
		}
	}
	return mistakes
}
