// Command console builds the web console: a single page from the sources in httpapi/ui/src and from
// Preact, which `npm ci` installs next to them.
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// budget is the maximum transfer size of the page.
const budget = 80_000

func main() {
	check := flag.Bool("check", false, "compare the page with the one that is there, and write nothing")
	flag.Parse()
	if err := run(flag.Arg(0), *check); err != nil {
		fmt.Fprintln(os.Stderr, "console:", err)
		os.Exit(1)
	}
}

// run builds the page from the folder ui.
func run(ui string, check bool) error {
	page, err := build(ui)
	if err != nil {
		return err
	}
	size, err := compressedSize(page)
	if err != nil {
		return err
	}
	if size > budget {
		return fmt.Errorf("the page has %d bytes when it is compressed, more than %d", size, budget)
	}
	path := filepath.Join(ui, "index.html")
	if !check {
		fmt.Printf("%s: %d bytes, %d compressed\n", path, len(page), size)
		return os.WriteFile(path, page, 0o644)
	}
	there, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if !bytes.Equal(there, page) {
		return fmt.Errorf("%s is not what its sources give: run make ui", path)
	}
	return nil
}

func build(ui string) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(ui, "node_modules", "preact")); err != nil {
		return nil, fmt.Errorf("preact is not installed, run npm ci in %s: %w", ui, err)
	}
	shell, err := os.ReadFile(filepath.Join(ui, "src", "index.html"))
	if err != nil {
		return nil, err
	}
	licence, err := os.ReadFile(filepath.Join(ui, "node_modules", "preact", "LICENSE"))
	if err != nil {
		return nil, err
	}
	style, err := bundle(ui, "style.css")
	if err != nil {
		return nil, err
	}
	script, err := bundle(ui, "main.tsx")
	if err != nil {
		return nil, err
	}
	page := string(shell)
	for place, content := range map[string]string{
		"<!--style-->":  "<style>" + style + "</style>",
		"<!--script-->": "<!-- Built by make ui. With Preact:\n\n" + strings.TrimSpace(string(licence)) + "\n-->\n<script>" + script + "</script>",
	} {
		if strings.Count(page, place) != 1 {
			return nil, fmt.Errorf("src/index.html must have one %s", place)
		}
		page = strings.Replace(page, place, content, 1)
	}
	return []byte(page), nil
}

// bundle combines a source file and all its imports into one text.
func bundle(ui, entry string) (string, error) {
	root, err := filepath.Abs(ui)
	if err != nil {
		return "", err
	}
	result := api.Build(api.BuildOptions{
		AbsWorkingDir:     root,
		EntryPoints:       []string{filepath.Join("src", entry)},
		Bundle:            true,
		MinifyWhitespace:  true,
		MinifyIdentifiers: true,
		MinifySyntax:      true,
		Format:            api.FormatIIFE,
		Target:            api.ES2022,
		Charset:           api.CharsetUTF8,
		JSX:               api.JSXAutomatic,
		JSXImportSource:   "preact",
		LegalComments:     api.LegalCommentsNone,
		LineLimit:         1000,
		Outfile:           "out",
	})
	if len(result.Errors) > 0 {
		return "", errors.New(strings.Join(api.FormatMessages(result.Errors, api.FormatMessagesOptions{}), "\n"))
	}
	return strings.TrimSpace(string(result.OutputFiles[0].Contents)), nil
}

func compressedSize(page []byte) (int, error) {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		return 0, err
	}
	if _, err := w.Write(page); err != nil {
		return 0, err
	}
	if err := w.Close(); err != nil {
		return 0, err
	}
	return out.Len(), nil
}
