package instrument

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// program is the package that is built.
const program = "github.com/oprc/oprc-pm/cmd/oprc-pm"

// Options select what is added to a program.
type Options struct {
	// Clock makes the wall clock follow a file (see the package clock).
	Clock bool
	// PlantedBug is the name of a bug to introduce on purpose (see PlantedBugs), or "" for none.
	PlantedBug string
}

// goPackage is the go command's description of a package.
type goPackage struct {
	Dir, ImportPath, Name string
	GoFiles               []string
	Module                *struct {
		Path, Dir string
		Main      bool
	}
}

// Build builds the program into a file, and returns the names of its failpoints.
func Build(ctx context.Context, into string, options Options) (failpoints []string, err error) {
	dir, err := os.MkdirTemp("", "oprc-pm-instrument-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	packages, err := listPackages(ctx)
	if err != nil {
		return nil, err
	}
	o := &overlay{dir: dir, Replace: map[string]string{}}
	if options.PlantedBug != "" {
		if err := o.plant(options.PlantedBug, packages); err != nil {
			return nil, err
		}
	}
	if options.Clock {
		if err := o.replaceClock(packages); err != nil {
			return nil, err
		}
	}
	if failpoints, err = o.addFailpoints(packages); err != nil {
		return nil, err
	}
	list := filepath.Join(dir, "overlay.json")
	content, err := json.Marshal(o)
	if err == nil {
		err = os.WriteFile(list, content, 0o600)
	}
	if err != nil {
		return nil, err
	}
	args := []string{"build", "-trimpath", "-overlay", list, "-o", into}
	if o.modFile != "" {
		args = append(args, "-modfile", o.modFile)
	}
	if _, err := run(ctx, append(args, program)...); err != nil {
		return nil, fmt.Errorf("build the program with faults: %w", err)
	}
	return failpoints, nil
}

func listPackages(ctx context.Context) (packages []goPackage, err error) {
	out, err := run(ctx, "list", "-deps", "-json=Dir,ImportPath,Name,GoFiles,Module", program)
	if err != nil {
		return nil, fmt.Errorf("list the packages of the program: %w", err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, fmt.Errorf("read the list of packages: %w", err)
		}
		packages = append(packages, p)
	}
}

// run runs the go command without cgo, like the program's normal build.
func run(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, problems.Bytes())
	}
	return out, nil
}

// overlay holds the files that the go command reads instead of the real ones, in the format of its
// -overlay flag.
type overlay struct {
	dir string
	// modFile is a go.mod that replaces the real one, or "" for none.
	modFile string
	Replace map[string]string
}

// read returns a file's content, with the changes made so far.
func (o *overlay) read(path string) ([]byte, error) {
	if changed, ok := o.Replace[path]; ok {
		path = changed
	}
	return os.ReadFile(path)
}

// write sets the content with which a file is compiled.
func (o *overlay) write(path string, content []byte) error {
	changed := filepath.Join(o.dir, fmt.Sprintf("%d-%s", len(o.Replace), filepath.Base(path)))
	if known, ok := o.Replace[path]; ok {
		changed = known
	}
	o.Replace[path] = changed
	return os.WriteFile(changed, content, 0o600)
}

// change replaces old with next in the overlay's copy of a file. old must occur exactly once.
func (o *overlay) change(path, old, next string) error {
	from, known := o.Replace[path]
	if !known {
		from = path
		o.Replace[path] = filepath.Join(o.dir, fmt.Sprintf("%d-%s", len(o.Replace), filepath.Base(path)))
	}
	return replaceOnce(from, o.Replace[path], old, next)
}

// replaceOnce copies a file and replaces one text, which must occur exactly once.
func replaceOnce(from, to, old, next string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if n := bytes.Count(content, []byte(old)); n != 1 {
		return fmt.Errorf("%s has this text %d times, want it once: %s", from, n, old)
	}
	return os.WriteFile(to, bytes.Replace(content, []byte(old), []byte(next), 1), 0o600)
}

// moduleRoot returns the directory of this module's go.mod.
func moduleRoot() (string, error) {
	out, err := run(context.Background(), "list", "-m", "-f", "{{.Dir}}")
	return strings.TrimSpace(string(out)), err
}
