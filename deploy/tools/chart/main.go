// Command chart renders deploy/chart into the manifests of deploy/kubernetes, for users who install
// without Helm.
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	if len(os.Args) < 2 || len(os.Args) > 3 {
		fmt.Fprintln(os.Stderr, "use: chart TOP [VALUES], the top of the repository; with a file of values the result is printed")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "chart:", err)
		os.Exit(1)
	}
}

func run(top string, values []string) error {
	if len(values) == 1 {
		text, err := manifest{values: values[0], about: "# The chart with " + values[0]}.render(top)
		fmt.Print(text)
		return err
	}
	for _, m := range manifests {
		text, err := m.render(top)
		if err == nil {
			err = os.WriteFile(filepath.Join(top, m.file), []byte(text), 0o644)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", m.file, err)
		}
		fmt.Println(m.file)
	}
	return nil
}
