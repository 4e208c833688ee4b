package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/internal/config"
)

// possibleValues are tried in turn until a setting takes one that it does not have by default.
var possibleValues = []string{"true", "false", "7", "200", "9000000", "0.5", "7d", "10.0.0.7:77", "https://a.example", "a=b"}

var variableName = regexp.MustCompile(`\b[A-Z0-9]+(_[A-Z0-9]+)+\b`)

// recordSettings adds to settings.txt what it lacks of this program: each setting of the
// reference file, set in a file, by its own variable, and by those that its comment names. The
// test's log names settings that can't be set alone: they get their lines by hand.
func recordSettings(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/config/reference.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var reference yaml.Node
	if err := yaml.Unmarshal(text, &reference); err != nil {
		t.Fatal(err)
	}
	lines := released(t, "settings")
	usual, _ := settingsInEffect(t, "", nil)
	add := func(key, source, form string) {
		start, _, _ := strings.Cut(form, "%s")
		for _, line := range lines {
			if strings.HasPrefix(line, source+"\t") && (strings.Contains(line, start) || source == "file" && strings.Contains(line, key+"=")) {
				return
			}
		}
		for _, value := range possibleValues {
			given := fmt.Sprintf(form, value)
			file, environ := given, []string(nil)
			if source == "env" {
				file, environ = "", []string{given}
			}
			if got, ok := settingsInEffect(t, file, environ); ok && got[key] != usual[key] {
				lines = append(lines, fmt.Sprintf("%s\t%s\t%s=%s", source, given, key, got[key]))
				return
			}
		}
		t.Logf("not recorded: %s", form)
	}
	eachSetting(reference.Content[0], "", func(key, comment string) {
		parts := strings.Split(key, ".")
		add(key, "file", parts[0]+": {"+strings.Join(parts[1:], ": {")+": %s"+strings.Repeat("}", len(parts)-1))
		add(key, "env", "OPRC_"+strings.ToUpper(strings.Join(parts, "_"))+"=%s")
		for _, name := range variableName.FindAllString(comment, -1) {
			add(key, "env", name+"=%s")
		}
	})
	if err := os.WriteFile(releasedFile("settings"), []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// eachSetting calls fn for each key of a document that holds no others, with its comment.
func eachSetting(node *yaml.Node, above string, fn func(key, comment string)) {
	for i := 0; i+1 < len(node.Content); i += 2 {
		name, value := node.Content[i], node.Content[i+1]
		key := strings.TrimPrefix(above+"."+name.Value, ".")
		if value.Kind == yaml.MappingNode && len(value.Content) > 0 {
			eachSetting(value, key, fn)
			continue
		}
		fn(key, name.HeadComment)
	}
}

// settingsInEffect are those that a node would have, and false when it would not start.
func settingsInEffect(t *testing.T, file string, environ []string) (map[string]string, bool) {
	t.Helper()
	cfg, err := config.Load("config.yaml", []byte(file), environ)
	if err != nil || cfg.Validate() != nil {
		return nil, false
	}
	text, err := cfg.YAML()
	if err != nil {
		t.Fatal(err)
	}
	var printed any
	if err := yaml.Unmarshal(text, &printed); err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{}
	flatten("", printed, func(name, value string) { settings[name] = value })
	return settings, true
}
