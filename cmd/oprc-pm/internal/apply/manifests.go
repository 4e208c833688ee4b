package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// Manifests is the content of a command's files, in the order in which it is applied.
type Manifests struct {
	manifest.Set
	// Functions finds mistakes in the documents' use of functions.
	Functions manifest.FunctionChecker
	// images are the values of --image; nil if the set was not read from files.
	images *images
	// Modules are the files that the documents name by a path; nil if paths were not read.
	Modules *moduleFiles
	// Force stores packages that drop deployed classes, and values that no cluster can run.
	Force bool
	// TakeOver stores deployments even if they belong to packages outside the set.
	TakeOver bool
	// unknown are the fields that the documents have lost, and allowed the values of --allow.
	unknown []manifest.UnknownField
	allowed model.Allowed
}

// loadManifests reads files, directories (their .yml, .yaml and .json files, not recursively), URLs
// and - for standard input. It reports the problems of all files together.
//
// stored defers the check of values that no cluster can run, because the stored document may already have them.
// modules collects the files that documents name by a path. If it is nil, paths stay as they are.
func (p commands) loadManifests(ctx context.Context, from Source, stored bool, modules *moduleFiles) (Manifests, error) {
	if len(from.Files) == 0 {
		return Manifests{}, cli.Usagef("-f FILE is missing; - reads standard input")
	}
	images, err := newImages(from.images)
	if err != nil {
		return Manifests{}, err
	}
	set := Manifests{images: images, Modules: modules}
	var problems []model.Problem
	for _, path := range from.Files {
		files, err := manifestFiles(path)
		if err != nil {
			return Manifests{}, err
		}
		for _, file := range files {
			data, err := p.readManifest(ctx, file)
			if err != nil {
				return Manifests{}, err
			}
			found, err := model.DecodeManifestsToApply(data, formatOf(file))
			problems = append(problems, inFile(file, err)...)
			set.Grow(found)
			for _, m := range found {
				problems = append(problems, p.unknownFields(&set.unknown, file, m, from.Strict)...)
				if len(m.Projects) > 0 {
					problems = append(problems, model.Problem{Path: fmt.Sprintf("%s: document %d", fileName(file), m.Index), Message: "describes projects, which only oprc-pm import accepts"})
				}
				images.put(&m)
				m.Unrunnable = inFile(file, model.Invalid(m.Unrunnable))
				set.Modules.read(file, &m)
				set.Add(m)
				set.Functions.Add(m)
			}
		}
	}
	if !stored {
		for _, doubt := range set.UnrunnableDocuments {
			problems = append(problems, set.Modules.explain(doubt.Problems)...)
		}
	}
	problems = append(problems, set.Duplicates()...)
	if err := model.Invalid(problems); err != nil {
		return Manifests{}, err
	}
	if set.Empty() {
		return Manifests{}, cli.Usagef("%s: contains no package, deployment or cluster", strings.Join(from.Files, ", "))
	}
	if err := images.check(); err != nil {
		return Manifests{}, err
	}
	p.warnOfLostImages(images, images.overridden...)
	return set, set.Order()
}

// inFile prefixes the problems of a decoding error with the file name.
func inFile(path string, err error) []model.Problem {
	if err == nil {
		return nil
	}
	var invalid *model.Error
	if !errors.As(err, &invalid) || len(invalid.Problems) == 0 {
		return []model.Problem{{Path: fileName(path), Message: err.Error()}}
	}
	problems := make([]model.Problem, len(invalid.Problems))
	for i, problem := range invalid.Problems {
		problem.Path = fileName(path) + ": " + problem.Path
		problems[i] = problem
	}
	return problems
}

// unknownFields turns the fields that the model does not know into problems, or into warnings. It keeps one of each
// misspelling for the server, which refuses those.
func (p commands) unknownFields(kept *[]manifest.UnknownField, path string, m model.Manifest, strict bool) (problems []model.Problem) {
	for _, field := range manifest.UnknownFields(fmt.Sprintf("%s: document %d", fileName(path), m.Index), m) {
		if strict {
			problems = append(problems, model.Problem{Path: field.Where + ": " + field.Path, Message: "is not a known field" + field.Hint})
			continue
		}
		isLike := func(other manifest.UnknownField) bool {
			return other.Name() == field.Name() && other.Hint == field.Hint
		}
		if field.Hint != "" && !slices.ContainsFunc(*kept, isLike) {
			*kept = append(*kept, field)
		}
		p.Warn(field.Where, field.Path+": is not a known field and is ignored"+field.Hint)
	}
	return problems
}
