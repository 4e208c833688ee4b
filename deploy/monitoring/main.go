// Command monitoring writes the Grafana dashboards, one JSON file each. It also copies them and the
// alerts into the chart, because a chart cannot read files outside its directory.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

const (
	alertsFile = "alerts.yaml"
	chartDir   = "../chart/monitoring"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	files, err := made()
	if err != nil {
		return err
	}
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// made returns all generated files, by their paths relative to this directory.
func made() (map[string][]byte, error) {
	alerts, err := os.ReadFile(alertsFile)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{filepath.Join(chartDir, alertsFile): alerts}
	for _, b := range boards {
		built, err := b.build()
		if err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", b.title, err)
		}
		content, err := json.MarshalIndent(built, "", " ")
		if err != nil {
			return nil, err
		}
		content = append(content, '\n')
		files[b.file] = content
		files[filepath.Join(chartDir, b.file)] = content
	}
	return files, nil
}
