package config

import (
	"encoding"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Decode reads a file on top of c: settings that the file omits keep their values. name is the
// file's name, for errors; lookup resolves ${VAR}. All errors are reported together, each with its
// line. After an error, c must not be used.
func (c *Config) Decode(name string, data []byte, lookup LookupFunc) error {
	document, err := parseDocument(name, data)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if document == nil {
		return nil
	}
	r := reader{name: name, lookup: lookup, note: c.note, warn: c.warn, open: map[*model.Tree]bool{}}
	r.section(document, reflect.ValueOf(c).Elem(), "", "")
	return errors.Join(r.errs...)
}

// note records in c.Sources where the value of a setting came from.
func (c *Config) note(key, source string) {
	if c.Sources == nil {
		c.Sources = map[string]string{}
	}
	c.Sources[key] = source
}

// A reader walks a parsed configuration file and the struct of settings side by side, and fills in the settings.
type reader struct {
	// name is the document's name, for errors.
	name   string
	lookup LookupFunc
	note   func(key, source string)
	// warn, if not nil, reports harmless problems in the document.
	warn func(format string, args ...any)
	errs []error
	// open marks the nodes of the parsed file that are currently being read, to detect a node that contains itself
	// through a YAML alias.
	open map[*model.Tree]bool
}

func (r *reader) at(n *model.Tree) string {
	if n.Line == 0 {
		return r.name
	}
	return fmt.Sprintf("%s: line %d", r.name, n.Line)
}

func (r *reader) report(n *model.Tree, path, message string) {
	if path != "" {
		message = path + ": " + message
	}
	r.errs = append(r.errs, fmt.Errorf("%s: %s", r.at(n), message))
}

// read sets the value of one setting. null keeps the current value.
func (r *reader) read(n *model.Tree, s setting) {
	switch {
	case r.open[n]:
		r.report(n, s.key, "refers to itself")
		return
	case n.Kind == model.TreeScalar && n.Null:
		if strings.HasPrefix(n.Text, "#") && s.value.Kind() == reflect.String && r.warn != nil {
			r.warn("%s: %s: a # begins a comment, so nothing is set: if it is part of the value, put the value in quotes", r.at(n), s.key)
		}
		return
	}
	r.open[n] = true
	defer delete(r.open, n)
	_, isText := s.value.Addr().Interface().(encoding.TextUnmarshaler)
	switch kind := s.value.Kind(); {
	case kind == reflect.Struct && !isText:
		r.section(n, s.value, s.key, "")
	case kind == reflect.Slice && n.Kind == model.TreeList && s.value.Type().Elem().Kind() == reflect.Struct:
		r.sections(n, s)
	case kind == reflect.Map && n.Kind != model.TreeScalar:
		r.table(n, s)
	case kind == reflect.Slice && n.Kind == model.TreeList:
		r.list(n, s)
	case n.Kind == model.TreeScalar && !s.named():
		r.scalar(n, s)
	case kind == reflect.Map:
		r.report(n, s.key, "must be a section (names below it)")
	case kind == reflect.Slice:
		r.report(n, s.key, "must be a list")
	default:
		r.report(n, s.key, "must be a single value")
	}
}

func (r *reader) scalar(n *model.Tree, s setting) {
	text, ok := r.text(n, s.key, s.protects())
	if words := s.alternatives(); ok && text == "" && s.protects() && words != nil && !slices.Contains(words, "") {
		// Refuse an empty value, such as from ${MODE:-}, instead of silently using our default, which could turn a
		// protection off. The file can name its own default: ${MODE:-enforce}.
		r.report(n, s.key, "must be "+orList(words)+", is empty")
		return
	}
	if !ok || text == "" && n.Plain {
		return // an unquoted ${PORT:-} that expands to nothing sets nothing
	}
	if err := s.set(text); err != nil {
		r.report(n, s.key, err.Error())
		return
	}
	r.note(s.key, r.at(n))
}

// protects reports whether an empty variable in the setting's value could turn a protection off,
// widen a deletion, or select another target.
func (s setting) protects() bool { return s.tag.Get("protects") != "" }

// text returns the content of a scalar with its variables expanded. If needed is true, an empty
// variable is an error.
func (r *reader) text(n *model.Tree, path string, needed bool) (string, bool) {
	text, err := expand(n.Text, r.lookup, needed)
	if err != nil {
		r.report(n, path, err.Error())
	}
	return text, err == nil
}

// entry is one key of a section and its value.
type entry struct{ key, value *model.Tree }

// entries returns the entries of a section, each name once. Merged entries (<<) come first, so that
// the section's own entries override them.
func (r *reader) entries(n *model.Tree, path string) []entry {
	var merged, own []entry
	lines := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if key.Merge {
			merged = append(merged, r.merged(value, path)...)
			continue
		}
		if line, twice := lines[key.Text]; twice {
			message := "is given twice"
			if line > 0 {
				message = fmt.Sprintf("is given twice, first in line %d", line)
			}
			r.report(key, join(path, key.Text), message)
			continue
		}
		lines[key.Text] = key.Line
		own = append(own, entry{key, value})
	}
	return append(merged, own...)
}

// merged returns the entries of one section or of a list of sections. In a list, the first section
// takes precedence.
func (r *reader) merged(n *model.Tree, path string) []entry {
	if r.open[n] {
		r.report(n, path, "refers to itself")
		return nil
	}
	r.open[n] = true
	defer delete(r.open, n)
	switch n.Kind {
	case model.TreeObject:
		return r.entries(n, path)
	case model.TreeList:
		var found []entry
		for i := len(n.Content) - 1; i >= 0; i-- {
			found = append(found, r.merged(n.Content[i], path)...)
		}
		return found
	}
	r.report(n, path, "<< requires a section")
	return nil
}

// section reads the entries of a section. prefix is prepended to each key before the key is looked up. That is needed
// because existing files write some of our single settings as a nested section: the key port in a section metrics is
// looked up as metrics.port.
func (r *reader) section(n *model.Tree, section reflect.Value, path, prefix string) {
	if n.Kind != model.TreeObject {
		r.report(n, path, "must be a section (keys below it)")
		return
	}
	known := members(section, path)
	given := map[string]string{}
	var address *model.Tree // the key host or port, if present
	for _, e := range r.entries(n, path) {
		key := prefix + e.key.Text
		s, found := bySpelling(known, key)
		switch {
		case found:
			if other := given[s.key]; other != "" && other != key {
				r.report(e.key, join(path, key), "means the same as "+other+", which is given too")
				continue
			}
			given[s.key] = key
			r.read(e.value, s)
		case section.Type() == reflect.TypeFor[Server]() && (key == "host" || key == "port"):
			address = e.key
			r.hostOrPort(e, section.Addr().Interface().(*Server), path)
		case e.value.Kind == model.TreeObject && hasPrefix(known, key+"."):
			r.section(e.value, section, path, key+".")
		default:
			r.report(e.key, join(path, key), "unknown key"+r.suggest(section, known, key))
		}
	}
	if address != nil && given[join(path, "http_addr")] != "" {
		r.report(address, path, "give http_addr, or host and port, not both")
	}
}

func bySpelling(known []setting, key string) (setting, bool) {
	for _, s := range known {
		if slices.Contains(s.spellings(), key) {
			return s, true
		}
	}
	return setting{}, false
}

func hasPrefix(known []setting, prefix string) bool {
	for _, s := range known {
		for _, spelling := range s.spellings() {
			if strings.HasPrefix(spelling, prefix) {
				return true
			}
		}
	}
	return false
}

func (r *reader) suggest(section reflect.Value, known []setting, key string) string {
	var candidates []string
	for _, s := range known {
		candidates = append(candidates, s.spellings()...)
	}
	if section.Type() == reflect.TypeFor[Server]() {
		candidates = append(candidates, "host", "port")
	}
	return model.Suggestion(key, candidates)
}

// hostOrPort puts server.host or server.port into server.http_addr.
func (r *reader) hostOrPort(e entry, server *Server, path string) {
	key := join(path, e.key.Text)
	if e.value.Kind != model.TreeScalar {
		r.report(e.value, key, "must be a single value")
		return
	}
	text, ok := r.text(e.value, key, e.key.Text == "host") // without a host, the API listens everywhere
	if !ok || e.value.Null || text == "" && e.value.Plain {
		return
	}
	set := setPort
	if e.key.Text == "host" {
		set = setHost
	}
	if err := set(&server.HTTPAddr, text); err != nil {
		r.report(e.value, key, err.Error())
		return
	}
	r.note(join(path, "http_addr"), r.at(e.value))
}

func setHost(addr *string, host string) error {
	_, port, err := net.SplitHostPort(*addr)
	if err != nil {
		return fmt.Errorf("%q is not HOST:PORT", *addr)
	}
	*addr = net.JoinHostPort(strings.Trim(host, "[]"), port)
	return nil
}

func setPort(addr *string, port string) error {
	host, _, err := net.SplitHostPort(*addr)
	if err != nil {
		return fmt.Errorf("%q is not HOST:PORT", *addr)
	}
	value, err := parseNumber(port, "")
	if err != nil || value != float64(uint16(value)) {
		return fmt.Errorf("%q is not a port (0 to 65535)", port)
	}
	*addr = net.JoinHostPort(host, fmt.Sprint(value))
	return nil
}

// table reads a map whose keys the user chooses, such as clusters, issuers and labels. Entries that an earlier file has
// set are kept.
func (r *reader) table(n *model.Tree, s setting) {
	if n.Kind != model.TreeObject {
		r.report(n, s.key, "must be a section (names below it)")
		return
	}
	table := reflect.MakeMap(s.value.Type())
	for _, name := range s.value.MapKeys() {
		table.SetMapIndex(name, s.value.MapIndex(name))
	}
	for _, e := range r.entries(n, s.key) {
		value := reflect.New(s.value.Type().Elem()).Elem()
		if known := table.MapIndex(reflect.ValueOf(e.key.Text)); known.IsValid() {
			value.Set(known)
		} else if value.Kind() == reflect.Struct {
			setDefaults(value)
		}
		r.read(e.value, setting{key: join(s.key, e.key.Text), tag: s.tag, value: value})
		if cluster, ok := value.Addr().Interface().(*CRMCluster); ok {
			cluster.normalize()
		}
		table.SetMapIndex(reflect.ValueOf(e.key.Text), value)
	}
	if table.Len() > 0 {
		s.value.Set(table)
	}
	r.note(s.key, r.at(n))
}

// sections reads a list of sections.
func (r *reader) sections(n *model.Tree, s setting) {
	list := reflect.MakeSlice(s.value.Type(), len(n.Content), len(n.Content))
	for i, item := range n.Content {
		r.section(item, list.Index(i), fmt.Sprintf("%s[%d]", s.key, i), "")
	}
	s.value.Set(list)
}

// list reads a list of values. A single comma-separated value, such as from a variable, is read by the method scalar
// instead.
func (r *reader) list(n *model.Tree, s setting) {
	items := []string{}
	for i, item := range n.Content {
		path := fmt.Sprintf("%s[%d]", s.key, i)
		if item.Kind != model.TreeScalar || item.Null {
			r.report(item, path, "must be a single value")
			continue
		}
		if text, ok := r.text(item, path, s.protects()); ok {
			items = append(items, text)
		}
	}
	s.value.Set(reflect.ValueOf(items))
	r.note(s.key, r.at(n))
}
