package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/model"
)

const (
	// wasmMagic begins every WebAssembly module and component.
	wasmMagic = "\x00asm"
	// coreModule begins a core module. Data grids load only components.
	coreModule = wasmMagic + "\x01\x00\x00\x00"
	// unknownBase stands for scripts.artifact_base_url where no control plane is asked.
	unknownBase = "http://control-plane.invalid/api/v1/artifacts/"
)

// moduleFiles are the modules that documents name by a path.
type moduleFiles struct {
	files []*moduleFile
	// unread holds the paths that lead to no module. They stay values that no cluster can run, so a
	// stored document that has one can still be applied.
	unread []unreadModule
}

// moduleFile is one file with a module.
type moduleFile struct {
	path, id string
	size     int64
	// url replaces the path. The documents point to this field, so they follow when it is set.
	url string
	// located is true once the control plane has told url and stored.
	located, stored bool
}

// unreadModule is the problem that validation reports for a path, and a message that has the cause.
type unreadModule struct {
	problem model.Problem
	message string
}

// read replaces the paths in a document that came from file. A nil receiver leaves them alone.
func (s *moduleFiles) read(file string, m *model.Manifest) {
	if s == nil {
		return
	}
	causes := map[string]error{} // by the message of the path's problem
	for _, config := range m.Modules() {
		problem := model.ModulePathProblem(*config.WasmModuleURL)
		if problem == "" {
			continue
		}
		module, err := s.add(file, *config.WasmModuleURL)
		if err == nil {
			config.WasmModuleURL = &module.url
		}
		if causes[problem] == nil { // a message shortens long paths, so two can share one
			causes[problem] = err
		}
	}
	m.Unrunnable = slices.DeleteFunc(m.Unrunnable, func(p model.Problem) bool {
		for problem, cause := range causes {
			position, found := strings.CutPrefix(p.Message, problem)
			if found && cause != nil {
				s.unread = append(s.unread, unreadModule{p, "is neither a URL nor the path of a module: " + cause.Error() + position})
			}
			if found {
				return cause == nil
			}
		}
		return false
	})
}

// add returns the module at a path that file names.
func (s *moduleFiles) add(file, path string) (*moduleFile, error) {
	if isURL(file) {
		return nil, errors.New("a file from a web server may not name a file on this machine")
	}
	// Standard input has no directory, and neither has a pipe that a shell names.
	if !filepath.IsAbs(path) && file != "-" && !cli.IsDescriptor(file) {
		path = namedfile.Sibling(file, path)
	}
	if at := slices.IndexFunc(s.files, func(f *moduleFile) bool { return f.path == path }); at >= 0 {
		return s.files[at], nil
	}
	id, size, err := hashModule(path)
	if err != nil {
		return nil, err
	}
	s.files = append(s.files, &moduleFile{path: path, id: id, size: size, url: unknownBase + id})
	return s.files[len(s.files)-1], nil
}

// hashModule returns the id of a file. It refuses what is not WebAssembly, because modules are
// public, and somebody else's package could name a private file.
func hashModule(path string) (id string, size int64, err error) {
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist):
		return "", 0, fmt.Errorf("%s does not exist", path)
	case err != nil:
		return "", 0, err
	case !info.Mode().IsRegular():
		return "", 0, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > modules.MaxSize:
		return "", 0, fmt.Errorf("%s is larger than %d MiB", path, modules.MaxSize>>20)
	}
	file, err := os.Open(path)
	if err != nil {
		return "", 0, err
	}
	defer func() { _ = file.Close() }() // opened read-only
	begin, err := io.ReadAll(io.LimitReader(file, int64(len(coreModule))))
	if err != nil {
		return "", 0, err
	}
	switch {
	case string(begin) == coreModule:
		return "", 0, fmt.Errorf("%s is a core module, and data grids load only components: build it for the target wasm32-wasip2, or convert it with wasm-tools component new", path)
	case !strings.HasPrefix(string(begin), wasmMagic):
		return "", 0, fmt.Errorf("%s is not WebAssembly", path)
	}
	return modules.Hash(io.MultiReader(strings.NewReader(string(begin)), file))
}

// explain returns the problems with the cause for each path that leads to no module.
func (s *moduleFiles) explain(problems []model.Problem) []model.Problem {
	if s == nil {
		return problems
	}
	problems = slices.Clone(problems)
	for _, unread := range s.unread {
		if at := slices.Index(problems, unread.problem); at >= 0 {
			problems[at].Message = unread.message
		}
	}
	return problems
}

// Locate asks the control plane for the URL of each module, and whether it has the module.
func (s *moduleFiles) Locate(ctx context.Context, c *client.Client) error {
	if s == nil {
		return nil
	}
	for _, f := range s.files {
		if f.located {
			continue
		}
		url, stored, err := c.ModuleStatus(ctx, f.id)
		if err != nil {
			return fmt.Errorf("module %s: %w", f.path, err)
		}
		f.url, f.stored, f.located = url, stored, true
	}
	return nil
}

// LocateStored is locate without a control plane. A module that the stored versions of the
// documents name keeps its URL. For any other, all that matters is that its URL is new.
func (s *moduleFiles) LocateStored(ctx context.Context, state manifest.Stored, set manifest.Set) {
	if s == nil {
		return
	}
	// A document that can't be read names no module.
	var configs []*model.ProvisionConfig
	for i := range set.Packages {
		stored, _ := state.GetPackage(ctx, set.Packages[i].Name)
		configs = append(configs, model.Manifest{Package: &stored}.Modules()...)
	}
	for i := range set.Deployments {
		stored, _ := state.GetDeployment(ctx, set.Deployments[i].Key)
		configs = append(configs, model.Manifest{Deployments: []model.Deployment{stored}}.Modules()...)
	}
	for _, config := range configs {
		id, _ := modules.IDFromURL(*config.WasmModuleURL)
		for _, f := range s.files {
			if f.id == id {
				f.url = *config.WasmModuleURL
			}
		}
	}
}

// lacksSome reports whether a module has to be uploaded. It follows Locate.
func (s *moduleFiles) lacksSome() bool {
	return s != nil && slices.ContainsFunc(s.files, func(f *moduleFile) bool { return !f.stored })
}

// warnOfUnread warns of the paths that stay as they are, because they lead to no module.
func (s *moduleFiles) warnOfUnread(env *cli.Env) {
	for i := 0; s != nil && i < len(s.unread); i++ {
		env.Warn(s.unread[i].problem.Path, s.unread[i].message+"; the value stays as it is, and no cluster can run it")
	}
}

// uploadModules uploads the modules that the control plane lacks.
func (p commands) uploadModules(ctx context.Context, c *client.Client, s *moduleFiles) error {
	if err := s.Locate(ctx, c); err != nil || s == nil {
		return err
	}
	uploaded := map[string]bool{}
	for _, f := range s.files {
		if f.stored || uploaded[f.id] {
			continue
		}
		if err := p.UploadModule(ctx, c, f.id, f.path, f.size); err != nil {
			return fmt.Errorf("upload module %s: %w", f.path, err)
		}
		uploaded[f.id] = true
		p.Printf("module/%s uploaded (%s)\n", filepath.Base(f.path), humanize.IBytes(uint64(f.size)))
	}
	return nil
}
