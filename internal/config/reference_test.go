package config

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
)

var update = flag.Bool("update", false, "write the reference file")

const (
	referenceFile   = "../../deploy/config/reference.yaml"
	referenceHeader = `# Every setting of ` + "`oprc-pm server`" + `, with its default. Made from internal/config by
# ` + "`go test ./internal/config -update`" + `.
#
# Sources, the strongest first: flags, environment variables, a file such as this one
# (--config; YAML, TOML or JSON), development.yaml or production.yaml (--profile),
# defaults. ` + "`oprc-pm server --print-config`" + ` shows the result.
#
# Each setting has a variable made of its key: server.max_conns is
# OPRC_SERVER_MAX_CONNS. Others that set it are named below. Spaces and one pair of
# quotes around the value of a variable do not belong to it.
#
# In values, ${VAR} is replaced by the environment variable and ${VAR:-default}
# by the default where the variable is unset or empty; ${VAR} alone is an error
# when VAR is not set. In settings marked "Protects" it is also an error when VAR is empty,
# because that could turn a protection off or select another target.
# $${ stands for ${. Durations are 500ms, 30s, 5m, 7d, or a bare
# number of seconds; sizes are numbers of bytes, 8MiB or 8MB. Unknown keys are errors.
#
# SIGHUP makes a node read its settings again: those marked with "SIGHUP" apply at once, the
# log names others that have changed, which wait for a restart, and an invalid file changes
# nothing.
`
)

// The reference file says what the declarations say. Where it does not, run the test
// with -update.
func TestReferenceFile(t *testing.T) {
	t.Parallel()
	want := makeReference(t)
	if *update {
		if err := os.WriteFile(referenceFile, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s is not what internal/config says; run go test ./internal/config -update (-want +got):\n%s", referenceFile, diff)
	}
	// Decoded over nothing, so that a key missing from the file shows.
	var read Config
	if err := read.Decode("reference.yaml", got, lookupIn(nil)); err != nil {
		t.Fatal(err)
	}
	read.Sources = nil
	read.Cluster.Join, read.Server.TrustedProxies, read.CRM.Clusters, read.Auth.Issuers, read.Webhooks = nil, nil, nil, nil, nil // [] and {} in the file
	if diff := cmp.Diff(DefaultConfig(), read); diff != "" {
		t.Errorf("read back it gives other settings (-default +file):\n%s", diff)
	}
}

// The examples of named sections are valid when uncommented.
func TestReferenceExampleIsValid(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	text, example, indent := "", false, ""
	for line := range strings.Lines(string(data)) {
		switch marked, ok := strings.CutPrefix(line, indent+"#"); {
		case line == "  clusters: {}\n" || line == "  issuers: {}\n" || line == "webhooks: {}\n":
			indent = line[:len(line)-len(strings.TrimLeft(line, " "))]
			line, example = strings.Replace(line, " {}", "", 1), true
		case example && ok && strings.HasPrefix(marked, "  "):
			line = indent + marked
		default:
			example = false
		}
		text += line
	}
	c, err := Load("reference.yaml", []byte(text), []string{"CRM_TOKEN=t"})
	if err == nil {
		err = c.Validate()
	}
	if err != nil || len(c.CRM.Clusters) != 1 || len(c.Auth.Issuers) != 1 || len(c.Webhooks) != 1 {
		t.Errorf("%d clusters, %d issuers, %d webhooks, %v in\n%s", len(c.CRM.Clusters), len(c.Auth.Issuers), len(c.Webhooks), err, text)
	}
}

func makeReference(t *testing.T) []byte {
	t.Helper()
	w := referenceWriter{t: t, comments: fieldComments(t)}
	w.out.WriteString(referenceHeader)
	defaults := DefaultConfig()
	w.section(reflect.ValueOf(&defaults).Elem(), "", true)
	return w.out.Bytes()
}

type referenceWriter struct {
	t   *testing.T
	out bytes.Buffer
	// comments of fields, by TYPE.FIELD.
	comments map[string][]string
	// example: what is written has a name, so its variables are others.
	example bool
}

func (w *referenceWriter) section(section reflect.Value, indent string, top bool) {
	for field, value := range section.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		switch {
		case field.Anonymous:
			w.section(value, indent, top)
			continue
		case key == "" || key == "-":
			continue
		case top:
			w.out.WriteString("\n")
		}
		for _, line := range w.comments[section.Type().Name()+"."+field.Name] {
			fmt.Fprintf(&w.out, "%s# %s\n", indent, line)
		}
		if others := w.otherSources(field.Tag); others != "" {
			fmt.Fprintf(&w.out, "%s# %s\n", indent, others)
		}
		switch {
		case value.Kind() == reflect.Struct && value.NumField() > 0:
			fmt.Fprintf(&w.out, "%s%s:\n", indent, key)
			w.section(value, indent+"  ", false)
		case value.Type() == reflect.TypeFor[map[string]CRMCluster]():
			fmt.Fprintf(&w.out, "%s%s: {}\n", indent, key)
			cluster := DefaultCRMCluster()
			w.named(indent, "oaas-1", reflect.ValueOf(&cluster).Elem())
		case value.Type() == reflect.TypeFor[map[string]Issuer]():
			fmt.Fprintf(&w.out, "%s%s: {}\n", indent, key)
			issuer := DefaultIssuer()
			w.named(indent, "corp", reflect.ValueOf(&issuer).Elem())
		case value.Type() == reflect.TypeFor[map[string]Webhook]():
			fmt.Fprintf(&w.out, "%s%s: {}\n", indent, key)
			webhook := DefaultWebhook()
			w.named(indent, "pager", reflect.ValueOf(&webhook).Elem())
		default:
			fmt.Fprintf(&w.out, "%s%s:%s\n", indent, key, w.value(field, value, indent))
		}
	}
}

func (w *referenceWriter) otherSources(tag reflect.StructTag) string {
	var sources []string
	if name := tag.Get("flag"); name != "" {
		sources = append(sources, "Flag --"+name)
	}
	if variables := splitList(tag.Get("env")); len(variables) > 0 && !w.example {
		sources = append(sources, strings.Join(variables, ", "))
	}
	if tag.Get("reread") != "" {
		sources = append(sources, "SIGHUP")
	}
	if tag.Get("protects") != "" {
		sources = append(sources, "Protects")
	}
	if len(sources) == 0 {
		return ""
	}
	return strings.Join(sources, "; ") + "."
}

func (w *referenceWriter) value(field reflect.StructField, value reflect.Value, indent string) string {
	text := field.Tag.Get("default")
	if example := field.Tag.Get("example"); example != "" && w.example {
		return " " + example
	}
	switch value.Kind() {
	case reflect.Struct, reflect.Map:
		return " {}"
	case reflect.Slice:
		if text == "" {
			return " []"
		}
		return "\n" + indent + "  - " + strings.Join(splitList(text), "\n"+indent+"  - ")
	case reflect.String:
		quoted, err := yaml.Marshal(text)
		if err != nil {
			w.t.Fatal(err)
		}
		return " " + strings.TrimSpace(string(quoted))
	}
	return " " + text
}

// named writes an example of a section that has a name, as a comment.
func (w *referenceWriter) named(indent, name string, section reflect.Value) {
	inner := referenceWriter{t: w.t, comments: w.comments, example: true}
	inner.section(section, "    ", false)
	for line := range strings.Lines("  " + name + ":\n" + inner.out.String()) {
		w.out.WriteString(indent + "#" + line)
	}
}

// fieldComments reads the comments of all fields from the source.
func fieldComments(t *testing.T) map[string][]string {
	t.Helper()
	comments := map[string][]string{}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			declared, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			section, ok := declared.Type.(*ast.StructType)
			if !ok {
				return true
			}
			for _, field := range section.Fields.List {
				if field.Doc == nil || len(field.Names) == 0 {
					continue
				}
				var lines []string
				for _, comment := range field.Doc.List {
					lines = append(lines, strings.TrimPrefix(strings.TrimPrefix(comment.Text, "//"), " "))
				}
				comments[declared.Name.Name+"."+field.Names[0].Name] = lines
			}
			return true
		})
	}
	return comments
}
