package main

import (
	"fmt"
	"strings"
)

const pageFile = "docs/fields.md"

const pageHead = `<!-- Generated from httpapi/openapi.yaml by make generate. -->
# Fields of packages, deployments and clusters

A file for ~oprc-pm apply~ holds YAML or JSON documents: a [package](#package), which may list its deployments; a [deployment](#deployment);
a [cluster](#cluster); or several clusters under ~clusters:~. [Concepts](concepts.md) explains the words, and the [tutorial](tutorial.md#your-first-package) has a first file.
~oprc-pm explain package.functions.provision_config~ prints the same texts. With this first line, an editor with the YAML language server completes and checks a file:

~~~yaml
# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
~~~

Every node serves that schema without a token. If your editor can't reach a node, save it, as in ~curl --cacert ca.crt -O https://localhost:8443/schema.json~, and write ~$schema=./schema.json~.

Each field says what a change does to a running deployment:

- **It restarts functions.** New pods start before the old ones stop, and the objects stay. This needs [access to the cluster's Kubernetes](platform.md#connect-a-cluster);
  without that access, every change of functions or of their replicas ends the data grid.
- **It ends the data grid.** Objects on a volume stay, and calls fail for some seconds. Objects in memory would be lost, so the change [waits until you allow that](platform.md#what-is-lost-when).

A *quantity* is written as in Kubernetes (~500m~, ~1Gi~), and a *duration* as ~30s~ or ~5m~. A field that names no default is empty, 0 or false if you leave it out.
~apply~ refuses an unknown field that is close to a known one. It ignores any other with a warning, unless you give ~--strict~. [Some fields have no effect](#fields-without-effect).
`

// pageWriter writes the reference page: a section for each group of fields.
type pageWriter struct {
	// sections holds the path of the first section with each list of fields. A later group with the same
	// fields links to it.
	sections map[string]string
	// paragraphs holds the path of the first section with each long text of a field. Later fields link to it too.
	paragraphs map[string]string
	noEffect   []string
}

func page(documents []*field) string {
	w := pageWriter{sections: map[string]string{}, paragraphs: map[string]string{}}
	text := strings.ReplaceAll(pageHead, "~", "`")
	for _, document := range documents {
		_, sections := w.group(document, document.name)
		text += sections
	}
	return text + "\n## Fields without effect\n\nThese fields are stored and returned, but nothing acts on them:\n\n" + strings.Join(w.noEffect, "")
}

// group returns the path of the section that lists the fields of f, and the new sections for them.
func (w *pageWriter) group(f *field, path string) (section, text string) {
	key := outline(f)
	if first, seen := w.sections[key]; seen {
		return first, ""
	}
	w.sections[key] = path
	var list, below strings.Builder
	for _, child := range f.fields {
		kind, childPath := typeText(child.goType), path+"."+child.name
		switch {
		case child.isDeployments():
			kind = "list of [deployments](#deployment)"
		case len(child.fields) > 0:
			target, sections := w.group(child, childPath)
			kind = link(kind, target)
			below.WriteString(sections)
		}
		if child.required {
			kind += ", required"
		}
		if child.hasNoEffect() && !f.hasNoEffect() {
			w.noEffect = append(w.noEffect, "- `"+childPath+"`\n")
		}
		fmt.Fprintf(&list, "- **`%s`** (%s): %s\n", child.name, kind, w.paragraph(child, path))
	}
	heading := "### " + path + "\n"
	if !strings.Contains(path, ".") {
		heading = "## " + path + "\n\n" + f.description + "\n"
	}
	return path, "\n" + heading + "\n" + list.String() + below.String()
}

// paragraph returns the text of a field in the section path, or a link if another section has that text.
func (w *pageWriter) paragraph(f *field, path string) string {
	const longText = 200 // a shorter text is quicker to read again than to look up
	text := f.text()
	first, seen := w.paragraphs[f.name+text]
	if seen {
		return "The same as in " + link(first, first) + "."
	}
	if len(text) >= longText {
		w.paragraphs[f.name+text] = path
	}
	return text
}

// link returns a link to the section path.
func link(text, path string) string {
	return fmt.Sprintf("[%s](#%s)", text, strings.ReplaceAll(path, ".", ""))
}

// outline returns all texts below a field, so that two groups can be compared.
func outline(f *field) string {
	var text strings.Builder
	for _, child := range f.fields {
		fmt.Fprintf(&text, "%s: %s {%s}\n", child.name, child.text(), outline(child))
	}
	return text.String()
}
