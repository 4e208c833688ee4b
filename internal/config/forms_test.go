package config

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

// The tests of this file go through every declared setting, so a new one is held to the same
// forms without a line here.

// someValue gives a value that the setting can have and does not have by default, and the
// other ways to write it.
func someValue(s setting) (text string, others []string) {
	if words := s.alternatives(); words != nil {
		for _, word := range words {
			if word != "" && word != s.tag.Get("default") {
				text = word
			}
		}
		return text, []string{strings.ToUpper(text)}
	}
	switch s.value.Interface().(type) {
	case time.Duration, BackupInterval:
		return "90s", []string{"1m30s", "90", "90.0", "090", "9e1"}
	case []string:
		return "alpha,beta", []string{"alpha, beta", " alpha ,beta,"}
	case map[string]string:
		return "zone=a,tier=edge", []string{"zone=a, tier=edge"}
	}
	switch {
	case s.value.Kind() == reflect.Bool && s.tag.Get("default") == "true":
		return "false", []string{"no", "off", "0", "False"}
	case s.value.Kind() == reflect.Bool:
		return "true", []string{"yes", "on", "1", "TRUE"}
	case s.value.Kind() != reflect.String:
		others = []string{"0500", "500.0", "5e2"}
		switch s.tag.Get("unit") {
		case "bytes":
			others = append(others, "0.5kB")
		case "percent":
			others = append(others, "500%", "500 %")
		}
		return "500", others
	}
	switch s.tag.Get("must") {
	case "address":
		return "127.0.0.1:99", nil
	case "url":
		return "https://crm:1", nil
	}
	return "alpha", nil
}

// loaded gives the setting of key in c.
func loaded(t *testing.T, c *Config, key string) any {
	t.Helper()
	all := c.settings()
	for name, cluster := range c.CRM.Clusters {
		all = append(all, settingsOf(reflect.ValueOf(&cluster).Elem(), "crm.clusters."+name)...)
	}
	for _, s := range all {
		if s.key == key {
			return s.value.Interface()
		}
	}
	t.Fatalf("there is no setting %s", key)
	return nil
}

// nested writes KEY: value below the sections of its key.
func nested(key, value string) string {
	var out strings.Builder
	parts := strings.Split(key, ".")
	for i, part := range parts {
		fmt.Fprintf(&out, "%s%s:", strings.Repeat("  ", i), part)
		if i < len(parts)-1 {
			out.WriteString("\n")
		}
	}
	return out.String() + " " + value + "\n"
}

// asTOML writes the same in TOML.
func asTOML(key, value string) string {
	at := strings.LastIndexByte(key, '.')
	if at < 0 {
		return key + " = " + value + "\n"
	}
	return "[" + key[:at] + "]\n" + key[at+1:] + " = " + value + "\n"
}

// declared lists all single settings, those of a cluster named one among them, and the
// variables of each.
func declared() map[string]struct {
	setting
	variables []string
} {
	all := map[string]struct {
		setting
		variables []string
	}{}
	var c Config
	for _, s := range c.settings() {
		if !s.named() {
			all[s.key] = struct {
				setting
				variables []string
			}{s, s.variables()}
		}
	}
	var cluster CRMCluster
	for _, s := range settingsOf(reflect.ValueOf(&cluster).Elem(), "") {
		if s.key == "api_key" {
			continue // it becomes part of authentication
		}
		all["crm.clusters.one."+s.key] = struct {
			setting
			variables []string
		}{s, []string{variableName("CRM_CLUSTER_ONE_", s.key)}}
	}
	return all
}

func TestEverySettingIsReadFromEverywhere(t *testing.T) {
	t.Parallel()
	for key, s := range declared() {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			text, others := someValue(s.setting)
			want := reflect.New(s.value.Type()).Elem()
			if err := (setting{tag: s.tag, value: want}).set(text); err != nil {
				t.Fatal(err)
			}
			check := func(form, file string, environ []string, flags ...*Flag) {
				t.Helper()
				if strings.HasPrefix(key, "crm.clusters.") && file == "" {
					environ = append(environ, "CRM_CLUSTERS=one")
					if !strings.HasSuffix(key, "base_url") {
						environ = append(environ, "CRM_CLUSTER_ONE_URL=http://crm")
					}
				}
				c, err := Load("file", []byte(file), environ, flags...)
				if err != nil {
					t.Errorf("%s: %v\n%s%q", form, err, file, environ)
					return
				}
				if got := loaded(t, &c, key); !reflect.DeepEqual(got, want.Interface()) {
					t.Errorf("%s: got %#v, want %#v\n%s%q", form, got, want.Interface(), file, environ)
				}
			}
			for _, form := range append([]string{text}, others...) {
				quoted := strconv.Quote(form)
				check("YAML", nested(key, form), nil)
				check("YAML, quoted", nested(key, quoted), nil)
				check("YAML, from a variable", nested(key, "${X}"), []string{"X=" + quoted + "\r"})
				check("TOML", asTOML(key, quoted), nil)
				check("JSON", `{"`+strings.ReplaceAll(key, ".", `": {"`)+`": `+quoted+strings.Repeat("}", 1+strings.Count(key, ".")), nil)
				for _, variable := range s.variables {
					check("variable", "", []string{variable + "=" + form})
					if form != text {
						continue
					}
					for name, value := range map[string]string{
						"quotes": quoted, "single quotes": "'" + form + "'", "an end of line": form + "\r\n", "spaces": "  " + form + "\t",
						"quotes and more": ` "` + form + "\"\r", "odd spaces": "\ufeff" + form + "\u00a0",
					} {
						check("variable with "+name, "", []string{variable + "=" + value})
					}
				}
				for _, f := range Flags() {
					if f.setting.key != key {
						continue
					}
					if err := f.Set(form); err != nil {
						t.Errorf("--%s: %v", f.Name, err)
					}
					check("flag", "", nil, f)
				}
			}
			if number, err := strconv.Atoi(text); err == nil {
				check("TOML number", asTOML(key, strconv.Itoa(number)), nil)
				check("JSON number", `{"`+strings.ReplaceAll(key, ".", `": {"`)+`": `+text+strings.Repeat("}", 1+strings.Count(key, ".")), nil)
			}
		})
	}
}

// Editors and shells write UTF-16, and marks before the text, whatever the format.
func TestSettingsInEveryEncoding(t *testing.T) {
	t.Parallel()
	wide := func(order binary.AppendByteOrder) func(string) []byte {
		return func(text string) (data []byte) {
			for _, unit := range utf16.Encode([]rune(text)) {
				data = order.AppendUint16(data, unit)
			}
			return data
		}
	}
	const mark = "\ufeff"
	for format, text := range map[string]string{
		"YAML": "cluster:\r\n  node_name: é1\r\n",
		"TOML": "[cluster]\r\nnode_name = \"é1\"\r\n",
		"JSON": "{\r\n\"cluster\": {\"node_name\": \"é1\"}}\r\n",
	} {
		for encoding, data := range map[string][]byte{
			"UTF-8 with a mark": []byte(mark + text),
			"UTF-16, little":    wide(binary.LittleEndian)(mark + text),
			"UTF-16, big":       wide(binary.BigEndian)(mark + text),
		} {
			for _, name := range []string{"settings", "settings." + strings.ToLower(format)} {
				c, err := Load(name, data, nil)
				if err != nil || c.Cluster.NodeName != "é1" {
					t.Errorf("%s in %s, named %s: got %q, error %v", format, encoding, name, c.Cluster.NodeName, err)
				}
			}
		}
		_, err := Load("settings", []byte(strings.ReplaceAll(text, "é", "\xe9")), nil)
		if want := "settings: not valid UTF-8 at line 2, column "; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s in Latin-1: got error %v, want %s", format, err, want)
		}
	}
}

// An empty value leaves the default, wherever it appears.
func TestNothingIsNothingForEverySetting(t *testing.T) {
	t.Parallel()
	for key, s := range declared() {
		if strings.HasPrefix(key, "crm.clusters.") {
			continue
		}
		defaults := DefaultConfig()
		want := loaded(t, &defaults, key)
		for _, test := range []struct {
			file    string
			environ []string
		}{
			{nested(key, "null"), nil}, {nested(key, "~"), nil}, {nested(key, ""), nil}, {nested(key, "${X:-}"), nil},
			{"", []string{s.variables[0] + "="}}, {"", []string{s.variables[0] + `=""`}}, {"", []string{s.variables[0] + "= \r"}},
		} {
			if strings.Contains(test.file, "${") && slices.Contains(protectingChoices, key) {
				continue // TestEmptyVariableInEverySetting
			}
			c, err := Load("file", []byte(test.file), test.environ)
			if err != nil {
				t.Errorf("%s: %v with %q %q", key, err, test.file, test.environ)
				continue
			}
			if got := loaded(t, &c, key); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %#v, want %#v with %q %q", key, got, want, test.file, test.environ)
			}
		}
	}
}

// What cannot be read is refused with the place and the key, and a key that is given twice
// with both lines.
func TestEverySettingRefuses(t *testing.T) {
	t.Parallel()
	for key, s := range declared() {
		refused := func(file string, environ []string, words ...string) {
			t.Helper()
			_, err := Load("file", []byte(file), environ)
			if err == nil {
				t.Errorf("%s: was accepted: %q %q", key, file, environ)
				return
			}
			for _, word := range words {
				if !strings.Contains(err.Error(), word) {
					t.Errorf("%s: got %q, want it to contain %q", key, err, word)
				}
			}
		}
		text, _ := someValue(s.setting)
		lines := strings.Count(key, ".") + 1
		last := fmt.Sprintf("file: line %d: %s: ", lines, key)
		twice := nested(key, text)
		twice += strings.Repeat("  ", lines-1) + key[strings.LastIndexByte(key, '.')+1:] + ": " + text + "\n"
		refused(twice, nil, fmt.Sprintf("file: line %d: %s: is given twice, first in line %d", lines+1, key, lines))
		refused(nested(key, "{a: {b: c}}"), nil, fmt.Sprintf("line %d: %s", lines, key))
		refused(nested(key, "'${secret'"), nil, last, "closing brace")
		switch s.value.Kind() {
		case reflect.String, reflect.Slice, reflect.Map:
			if s.value.Type() != reflect.TypeFor[Secret]() && !strings.HasPrefix(key, "crm.clusters.") {
				refused("", []string{s.variables[0] + `="alpha`}, s.variables[0], "quote")
				refused("", []string{s.variables[0] + "=alpha\t # first"}, s.variables[0], "remove the comment")
			}
		default:
			refused(nested(key, "soon"), nil, last, `"soon"`)
			if !strings.HasPrefix(key, "crm.clusters.") {
				refused("", []string{s.variables[0] + "=soon"}, s.variables[0]+": ", `"soon"`)
			}
		}
	}
}

func TestVariablesAreUnique(t *testing.T) {
	t.Parallel()
	owners := map[string]string{}
	var c Config
	for _, s := range c.settings() {
		for _, name := range s.variables() {
			if owners[name] != "" {
				t.Errorf("%s sets %s and %s", name, owners[name], s.key)
			}
			owners[name] = s.key
		}
	}
}

// The tags are read at run time: a misspelt rule must not wait for the node that meets it.
func TestTagsAreUnderstood(t *testing.T) {
	t.Parallel()
	known := map[string]bool{"yaml": true, "also": true, "default": true, "must": true, "unit": true, "env": true, "flag": true, "usage": true, "ignored": true, "example": true, "reread": true, "protects": true}
	for key, s := range declared() {
		for _, tag := range strings.Fields(string(s.tag)) {
			name, _, isTag := strings.Cut(tag, `:"`)
			if isTag && !strings.ContainsAny(name, `"/.`) && !known[name] {
				t.Errorf("%s: the tag %q is none", key, name)
			}
		}
		_ = s.check() // panics over a rule that is none
	}
	if _, err := json.Marshal(DefaultConfig()); err != nil {
		t.Error(err)
	}
}

// TestEveryChoiceIsTaken: each word that a setting may be is one that its check accepts, in any case.
func TestEveryChoiceIsTaken(t *testing.T) {
	t.Parallel()
	for key, s := range declared() {
		for _, word := range s.alternatives() {
			for _, text := range []string{word, strings.ToUpper(word), strings.ToLower(word)} {
				value := setting{key: key, tag: s.tag, value: reflect.New(s.value.Type()).Elem()}
				if err := value.set(text); err != nil {
					t.Errorf("%s: %s: %v", key, text, err)
				}
				if err := value.check(); err != nil || fmt.Sprint(value.value.Interface()) != word {
					t.Errorf("%s: %s became %v, %v; want %s", key, text, value.value.Interface(), err, word)
				}
			}
		}
	}
}

// TestOffArrivesAsFalse: Helm writes false, and Ansible False.
func TestOffArrivesAsFalse(t *testing.T) {
	t.Parallel()
	c, err := Load("c.yaml", []byte("auth: {mode: false}"), []string{"OPRC_CLUSTER_SECURITY=False"})
	if err != nil || c.Auth.Mode != AuthOff || c.Cluster.Security != SecurityOff {
		t.Errorf("got %q and %q, %v, want off", c.Auth.Mode, c.Cluster.Security, err)
	}
}

func TestGatewaysOfEnvironments(t *testing.T) {
	t.Parallel()
	for url, valid := range map[string]bool{"http://gateway.edge:80": true, "gateway.edge": false} {
		c, err := Load("c.yaml", nil, []string{`GATEWAY_URLS_JSON={"edge": "` + url + `", "cloud": "http://gateway"}`})
		if err != nil || c.Gateway.URLs["edge"] != url || (c.Validate() == nil) != valid {
			t.Errorf("%s: got %v, %v, %v, want valid: %t", url, c.Gateway.URLs, err, c.Validate(), valid)
		}
	}
}
