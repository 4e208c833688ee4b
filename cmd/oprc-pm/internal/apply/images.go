package apply

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// images holds the values of --image. A pipeline builds an image and then deploys files that can't
// know its name.
type images struct {
	// every applies to all functions that run in a container, and is "" if not given. of applies to
	// single functions and takes precedence.
	every string
	of    map[string]string
	// functions lists the container functions in the files read so far.
	functions []string
	// bound holds, by PACKAGE/CLASS, the functions that the classes in the files bind.
	bound map[string][]model.FunctionDeploymentSpec
	// described holds the keys of the deployments in the files, and overridden those deployments
	// that have env_overrides.
	described  map[string]bool
	overridden []model.Deployment
}

func newImages(given []string) (*images, error) {
	i := &images{of: map[string]string{}, bound: map[string][]model.FunctionDeploymentSpec{}, described: map[string]bool{}}
	for _, text := range given {
		function, image, named := strings.Cut(text, "=")
		if !named {
			function, image = "", text
		}
		if problem := model.ImageProblem(image); problem != "" {
			return nil, cli.Usagef("--image %s: the image %s", text, problem)
		}
		switch _, twice := i.of[function]; {
		case named && function == "":
			return nil, cli.Usagef("--image %s: the name of a function is missing before the =", text)
		case twice, !named && i.every != "":
			return nil, cli.Usagef("--image %s: this function has another image already", text)
		case named:
			i.of[function] = image
		default:
			i.every = image
		}
	}
	return i, nil
}

func (i *images) areGiven() bool { return i != nil && (i.every != "" || len(i.of) > 0) }

// put sets the images in a document.
func (i *images) put(m *model.Manifest) {
	if !i.areGiven() {
		return
	}
	var left []model.Problem
	if m.Package != nil {
		for n := range m.Package.Functions {
			f := &m.Package.Functions[n]
			if f.FunctionType != model.FunctionWASM {
				i.set(f.Key, &f.ProvisionConfig)
			}
		}
		i.bind(m.Package)
		left = m.Package.Validate()
	}
	for n := range m.Deployments {
		d := &m.Deployments[n]
		for k := range d.Functions {
			i.set(d.Functions[k].FunctionKey, &d.Functions[k].ProvisionConfig)
		}
		if i.described[d.Key] = true; len(d.EnvOverrides) > 0 {
			i.overridden = append(i.overridden, *d)
		}
		left = append(left, d.Validate()...)
	}
	// The previous value may have been a placeholder.
	m.Unrunnable = slices.DeleteFunc(m.Unrunnable, func(was model.Problem) bool {
		return !slices.ContainsFunc(left, func(is model.Problem) bool {
			return strings.HasSuffix(was.Path, is.Path) && strings.HasPrefix(was.Message, is.Message)
		})
	})
}

func (i *images) set(function string, config **model.ProvisionConfig) {
	changed := cli.Optional(*config)
	if changed.WasmModuleURL != nil {
		return
	}
	if !slices.Contains(i.functions, function) {
		i.functions = append(i.functions, function)
	}
	if image := cmp.Or(i.of[function], i.every); image != "" {
		changed.ContainerImage = &image
		*config = &changed
	}
}

// check refuses images for functions that no file has.
func (i *images) check() error {
	if i.every != "" && len(i.functions) == 0 {
		return cli.Usagef("--image %s: the files have no function that runs in a container", i.every)
	}
	for function, image := range i.of {
		if !slices.Contains(i.functions, function) {
			known := ""
			if len(i.functions) > 0 {
				known = "; known: " + model.KnownNames(function, i.functions)
			}
			return cli.Usagef("--image %s=%s: the files have no function %s that runs in a container%s", function, image, function, known)
		}
	}
	return nil
}
