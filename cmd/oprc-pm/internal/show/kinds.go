package show

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/storage"
)

// Kind is a type of resource that the commands support.
type Kind struct {
	// Name is the plural, used for listing; singular precedes a name, as in package/example.
	Name     string
	Singular string
	Aliases  []string
	// Collection is its path segment.
	Collection string
	// addressable kinds have a URL path per resource; for other kinds the list is searched.
	addressable bool
	// unpaged lists have no paging, so the client truncates them to the limit.
	unpaged bool
	// below is the parent collection of this kind, such as deployments for units; empty if there is
	// none.
	below string
	// parameter is the query parameter that names the parent in below.
	parameter string
	// event is the kind in the change stream; empty where there is none.
	event storage.Kind
	// alsoOn lists other kinds whose changes require rereading the list. The documents then come
	// from the list, not from the stream.
	alsoOn []storage.Kind
	// newest is the default length of a list that drops its oldest documents. It is 0 for other
	// kinds, whose lists are truncated at the end.
	newest int
	// fades is true if old documents expire to make room for new ones. Their removal is not
	// reported.
	fades bool
	// filters maps flags to query parameters.
	filters map[string]string
	// key names a document of the list.
	key func(raw json.RawMessage) string
	// changeKey is the key of a document in the change stream; nil: the same as
	// key.
	changeKey func(raw json.RawMessage) string
	// matches reports whether a changed document passes the filters. It is nil if the kind has no
	// filters.
	matches func(raw json.RawMessage, query url.Values) bool
	// Tabulate builds one row per document.
	Tabulate func(raws []json.RawMessage, wide bool, now time.Time) (cli.Table, error)
}

// inPackages reports whether the documents of a kind are parts of packages.
func (k *Kind) inPackages() bool {
	return k.Collection == client.Classes || k.Collection == client.Functions
}

// Kinds lists the kinds that get and describe support, in the order of their help.
var Kinds = []*Kind{
	{
		Name: "packages", Singular: "package", Aliases: []string{"pkg", "pkgs"},
		Collection: client.Packages, addressable: true, event: storage.KindPackage,
		filters: map[string]string{"tag": "tags", "name-pattern": "name_pattern", "disabled": "disabled"},
		key:     keyOf("name"), matches: matchBy(matchPackage), Tabulate: Tabulate(packageColumns),
	},
	{
		Name: "deployments", Singular: "deployment", Aliases: []string{"deploy", "deploys"},
		Collection: client.Deployments, addressable: true, event: storage.KindDeployment,
		filters: map[string]string{"package": "package_name", "class": "class_key", "env": "target_env", "condition": "condition"},
		key:     keyOf("key"), matches: matchBy(matchDeployment), Tabulate: Tabulate(deploymentColumns),
	},
	{
		Name: "classes", Singular: "class", Aliases: []string{"cls"}, Collection: client.Classes,
		filters: map[string]string{"package": "package"},
		key:     keyOf("key"), Tabulate: Tabulate(classColumns),
	},
	{
		Name: "functions", Singular: "function", Aliases: []string{"fn", "fns"}, Collection: client.Functions,
		filters: map[string]string{"package": "package"},
		key:     keyOf("key"), Tabulate: Tabulate(functionColumns),
	},
	{
		Name: "clusters", Singular: "cluster", Aliases: []string{"envs", "env", "environments", "sites", "site"}, Collection: client.Clusters,
		addressable: true, unpaged: true, event: storage.KindCluster, alsoOn: []storage.Kind{storage.KindClusterHealth},
		key: keyOf("name"), Tabulate: Tabulate(clusterColumns),
	},
	{
		Name: "units", Singular: "unit", below: client.Deployments, parameter: "deployment", event: storage.KindUnit,
		filters: map[string]string{"deployment": "deployment", "env": "env", "cluster": "env"},
		key:     keyOf("id"), changeKey: keyBy(unitChangeKey), matches: matchBy(matchUnit), Tabulate: Tabulate(unitColumns),
	},
	{
		Name: "revisions", Singular: "revision", Aliases: []string{"rev", "revs"},
		below: client.Deployments, parameter: "deployment", event: storage.KindRevision, fades: true,
		filters: map[string]string{"deployment": "deployment"},
		key:     keyBy(revisionKey), changeKey: keyBy(revisionChangeKey), matches: matchBy(matchRevision), Tabulate: Tabulate(revisionColumns),
	},
	{
		Name: "events", Singular: "event", Aliases: []string{"ev"}, Collection: client.Events, event: storage.KindEvent, fades: true, newest: 500,
		filters: map[string]string{"kind": "kind", "name": "name", "cluster": "cluster", "type": "type", "reason": "reason", "since": "since", "text": "text", "by": "by", "before": "before"},
		key:     keyBy(eventKey), changeKey: keyBy(eventChangeKey), matches: matchBy(matchEvent), Tabulate: Tabulate(eventColumns),
	},
	{
		Name: "records", Singular: "record", Aliases: []string{"deployment-records"}, Collection: client.DeploymentRecords,
		addressable: true, unpaged: true,
		filters: recordFilters, key: keyOf("id"), Tabulate: Tabulate(recordColumns),
	},
	{
		Name: "runtimes", Singular: "runtime", Aliases: []string{"class-runtimes", "class-runtime", "cr", "rts"},
		Collection: client.ClassRuntimes, addressable: true, unpaged: true,
		filters: recordFilters, key: keyOf("id"), Tabulate: Tabulate(recordColumns),
	},
	{
		Name: "members", Singular: "member", Aliases: []string{"nodes", "node"}, Collection: client.Members,
		key: keyOf("name"), Tabulate: Tabulate(memberColumns),
	},
	{
		Name: "runtime-states", Singular: "runtime-state", Aliases: []string{"rs"},
		Collection: client.RuntimeStates, addressable: true, event: storage.KindRuntimeState,
		key: keyOf("key"), Tabulate: Tabulate(runtimeStateColumns),
	},
}

// KindByName finds a kind by plural, singular or alias.
func KindByName(name string) (*Kind, error) {
	wanted := strings.ReplaceAll(strings.ToLower(name), "_", "-")
	var names []string
	for _, k := range Kinds {
		if wanted == k.Name || wanted == k.Singular || slices.Contains(k.Aliases, wanted) {
			return k, nil
		}
		names = append(names, k.Name)
	}
	if strings.TrimSuffix(wanted, "s") == "object" {
		return nil, cli.Usagef("objects have their own commands, such as: oprc-pm objects list DEPLOYMENT")
	}
	return nil, cli.Usagef("there is no kind %q; the kinds are %s", name, strings.Join(names, ", "))
}

// KindOf is KindByName for a name that is a constant of the program.
func KindOf(plural string) *Kind {
	return Kinds[slices.IndexFunc(Kinds, func(k *Kind) bool { return k.Name == plural })]
}

// KindNames returns the plurals of the kinds that pass.
func KindNames(pass func(*Kind) bool) []string {
	var names []string
	for _, k := range Kinds {
		if pass(k) {
			names = append(names, k.Name)
		}
	}
	return names
}

// Target is one resource, or all of a kind when name is empty.
type Target struct {
	Kind *Kind
	Name string
}

// ParseTargets reads KIND, KIND,KIND…, KIND NAME…, or KIND/NAME….
func ParseTargets(args []string) ([]Target, error) {
	if len(args) == 1 && !strings.Contains(args[0], "/") {
		var targets []Target
		for name := range strings.SplitSeq(args[0], ",") {
			k, err := KindByName(name)
			if err != nil {
				return nil, err
			}
			targets = append(targets, Target{Kind: k})
		}
		return targets, nil
	}
	if !strings.Contains(args[0], "/") {
		k, err := KindByName(args[0])
		if err != nil {
			return nil, err
		}
		var targets []Target
		for _, arg := range args[1:] {
			name, err := bareName(k.Singular, arg)
			if err != nil {
				return nil, err
			}
			if name == "" || strings.Contains(name, "/") {
				return nil, cli.Usagef("%q is not a name", name)
			}
			targets = append(targets, Target{k, name})
		}
		return targets, nil
	}
	var targets []Target
	for _, arg := range args {
		kindName, name, ok := strings.Cut(arg, "/")
		if !ok || name == "" {
			return nil, cli.Usagef("%q is not KIND/NAME", arg)
		}
		k, err := KindByName(kindName)
		if err != nil {
			return nil, err
		}
		targets = append(targets, Target{k, name})
	}
	return targets, nil
}

// keyBy returns a function that decodes a document and computes its key.
func keyBy[T any](key func(T) string) func(json.RawMessage) string {
	return func(raw json.RawMessage) string {
		var document T
		if json.Unmarshal(raw, &document) != nil {
			return ""
		}
		return key(document)
	}
}

// matchBy returns a function that decodes a document and checks it against the filters.
func matchBy[T any](match func(T, url.Values) bool) func(json.RawMessage, url.Values) bool {
	return func(raw json.RawMessage, query url.Values) bool {
		var document T
		return json.Unmarshal(raw, &document) == nil && match(document, query)
	}
}

// keyOf returns a function that reads one member of a document.
func keyOf(member string) func(json.RawMessage) string {
	return keyBy(func(object map[string]json.RawMessage) (name string) {
		_ = json.Unmarshal(object[member], &name) // a member that is missing, or is no text, names nothing
		return name
	})
}

// Column is one column of a kind's table.
type Column[T any] struct {
	Title string
	Wide  bool
	Value func(v T, now time.Time) string
}

// Tabulate returns a function that turns documents into a table.
func Tabulate[T any](columns []Column[T]) func([]json.RawMessage, bool, time.Time) (cli.Table, error) {
	return func(raws []json.RawMessage, wide bool, now time.Time) (cli.Table, error) {
		documents := make([]T, len(raws))
		for i, raw := range raws {
			if err := json.Unmarshal(raw, &documents[i]); err != nil {
				return cli.Table{}, fmt.Errorf("decode document: %w", err)
			}
		}
		t := cli.Table{Rows: make([][]string, len(raws))}
		for _, c := range columns {
			known := func(v T) bool { return c.Value(v, now) != "" }
			isShown := wide || !c.Wide
			if isOptional(c.Title, wide) {
				isShown = slices.ContainsFunc(documents, known)
			}
			if !isShown {
				continue
			}
			t.Header = append(t.Header, c.Title)
			for i, v := range documents {
				t.Rows[i] = append(t.Rows[i], cli.Cell(c.Value(v, now)))
			}
		}
		return t, nil
	}
}

// isOptional reports whether a column is shown only if some row has a value in it.
func isOptional(title string, wide bool) bool {
	return slices.Contains([]string{agentTitle, windowTitle, versionTitle, resultTitle}, title) || !wide && title == senderTitle
}
