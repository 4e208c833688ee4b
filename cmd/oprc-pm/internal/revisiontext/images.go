// Package revisiontext describes revisions in the user's words: which images they run, what they have changed, how
// their rollouts stand, and which one a unit runs. It may use cli.
package revisiontext

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

const arrow = " → "

// Images returns the short names of a revision's images and modules. envs are the names of a cluster, its own first,
// if the caller means the images there.
func Images(r model.Revision, envs ...string) string {
	functions := r.Deployment.Functions
	for _, env := range envs {
		if override, has := r.Deployment.EnvOverrides[env]; has {
			functions = override.Apply(functions)
			break
		}
	}
	return ShortNames(model.ImagesOf(functions))
}

// ShortNames returns the short names of some images and modules.
func ShortNames(references []string) string {
	const enough = 2
	var names []string
	for _, reference := range references {
		if name := short(reference); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > enough {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:enough], ", "), len(names)-enough)
	}
	return strings.Join(names, ", ")
}

// imageChanges returns a text such as "till:1.0 → till:1.1" for each image or module that was replaced.
func imageChanges(before, after model.Revision) (texts []string) {
	old := map[string]string{}
	for _, f := range before.Deployment.Functions {
		old[f.FunctionKey] = CodeOf(f.ProvisionConfig)
	}
	for _, f := range after.Deployment.Functions {
		from, existed := old[f.FunctionKey]
		to := CodeOf(f.ProvisionConfig)
		if !existed || from == to {
			continue
		}
		if short(from) != short(to) {
			from, to = short(from), short(to)
		}
		if text := cmp.Or(from, "(none)") + arrow + cmp.Or(to, "(none)"); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// CodeOf returns the image or the module that a function runs, or "" if it names none.
func CodeOf(config *model.ProvisionConfig) string {
	if config == nil {
		return ""
	}
	return cmp.Or(cli.Optional(config.ContainerImage), cli.Optional(config.WasmModuleURL))
}

var digest = regexp.MustCompile(`([0-9a-f]{12})[0-9a-f]{20,}`)

// short leaves out the registry, the query of a URL, and most of a digest.
func short(reference string) string {
	if reference, _, _ = strings.Cut(reference, "?"); reference == "" {
		return ""
	}
	return digest.ReplaceAllString(path.Base(reference), "$1")
}
