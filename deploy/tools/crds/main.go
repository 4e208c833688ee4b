// Command crds generates the definitions in deploy/crds from the program's types and their
// comments. They define packages, deployments and clusters as Kubernetes resources.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	check := flag.Bool("check", false, "write nothing; fail where a definition is not as the sources say, or Kubernetes would refuse it")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "use: crds [-check] TOP, the top of the repository")
		os.Exit(2)
	}
	if err := run(flag.Arg(0), *check); err != nil {
		fmt.Fprintln(os.Stderr, "crds:", err)
		os.Exit(1)
	}
}

func run(top string, check bool) error {
	files, err := definitions(top)
	if err != nil {
		return err
	}
	for _, r := range resources {
		text, file := files[r.file()], filepath.Join(top, r.file())
		if err := validate([]byte(text)); err != nil {
			return fmt.Errorf("refused by Kubernetes: %s: %w", r.file(), err)
		}
		if check {
			there, err := os.ReadFile(file)
			if err == nil && string(there) != text {
				err = errors.New("it is not as the sources say: run make crds")
			}
			if err != nil {
				return fmt.Errorf("%s: %w", r.file(), err)
			}
			continue
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return err
		}
		fmt.Println(r.file())
	}
	return nil
}
