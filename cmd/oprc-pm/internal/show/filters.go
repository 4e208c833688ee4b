package show

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// filterFlags are the flags of get that narrow a list.
var filterFlags = []struct{ name, usage string }{
	{"tag", "packages with any of these tags"},
	{"name-pattern", "packages whose name contains this"},
	{"disabled", "packages that are disabled (true) or not (false)"},
	{"package", "deployments, classes, functions and records of this package"},
	{"class", "deployments and records of this class"},
	{"env", "deployments that target this cluster, units in it, records of this environment"},
	{"cluster", "units, records and events in this cluster"},
	{"condition", "deployments in this condition, such as RUNNING"},
	{"status", "records in this condition or phase, such as Running"},
	{"deployment", "units and revisions of this deployment"},
	{"kind", "events about this kind of resource: deployment, cluster, package or node"},
	{"name", "events about the resource with this name"},
	{"type", "events of this type (Normal, Warning or Alarm), or of several, such as Warning,Alarm"},
	{"reason", "events with this reason, such as Moved"},
	{"text", "events whose name, reason, message or cluster contains this text"},
	{"by", "events caused by the user with this name"},
	{"before", "events before this sequence number"},
	{"since", "events since a date in local time, a time, a sequence number, or a duration ago, such as 1h or 2d"},
}

// recordFilters are the filters of records and runtimes.
var recordFilters = map[string]string{
	"package": "package_name", "class": "class_key", "env": "environment", "cluster": "cluster", "status": "status",
}

// addFilterFlags declares the filters on cmd.
func addFilterFlags(cmd *cobra.Command) {
	for _, f := range filterFlags {
		if f.name == "tag" {
			cmd.Flags().StringSlice(f.name, nil, f.usage)
			continue
		}
		cmd.Flags().String(f.name, "", f.usage)
	}
}

// queryOf turns the given filters into the kind's query. A filter that the kind does not support is
// a usage error, so that it does not silently match everything.
func queryOf(cmd *cobra.Command, k *Kind) (url.Values, error) {
	query := url.Values{}
	setBy := map[string]string{}
	set := func(flag, parameter, value string) error {
		if other, taken := setBy[parameter]; taken && query.Get(parameter) != value {
			return cli.Usagef("--%s and --%s contradict each other", other, flag)
		}
		setBy[parameter] = flag
		query.Set(parameter, value)
		return nil
	}
	for _, f := range filterFlags {
		if !cmd.Flags().Changed(f.name) {
			continue
		}
		parameter, ok := k.filters[f.name]
		if !ok {
			return nil, cli.Usagef("--%s does not apply to %s", f.name, k.Name)
		}
		value := cmd.Flags().Lookup(f.name).Value.String()
		if f.name == "tag" {
			tags, err := cmd.Flags().GetStringSlice(f.name)
			if err != nil {
				return nil, cli.Usagef("--%s: %v", f.name, err)
			}
			value = strings.Join(tags, ",")
		}
		if f.name == "disabled" {
			if _, err := strconv.ParseBool(value); err != nil {
				return nil, cli.Usagef("--disabled must be true or false, is %q", value)
			}
		}
		if f.name == "since" {
			value = sinceForAPI(value)
		}
		if about, name, qualified := strings.Cut(value, "/"); qualified && f.name == "name" { // as the list prints it
			if err := set(f.name, "kind", about); err != nil {
				return nil, err
			}
			value = name
		}
		if err := set(f.name, parameter, value); err != nil {
			return nil, err
		}
	}
	return query, nil
}

// sinceForAPI rewrites a date, and a duration that begins with days, as ages are printed. The API
// knows neither the user's time zone nor days. Other text stays as it is.
func sinceForAPI(text string) string {
	if day, err := time.ParseInLocation(time.DateOnly, text, time.Local); err == nil {
		return day.UTC().Format(time.RFC3339)
	}
	count, rest, found := strings.Cut(text, "d")
	days, err := strconv.ParseUint(count, 10, 16)
	if !found || err != nil {
		return text
	}
	return cli.UintText(24*days) + "h" + rest
}

// The match functions filter changed documents in the same way as the server filters lists.

func matchPackage(p model.Package, query url.Values) bool {
	if pattern := query.Get("name_pattern"); !strings.Contains(p.Name, pattern) {
		return false
	}
	if want, err := strconv.ParseBool(query.Get("disabled")); err == nil && want != p.IsDisabled() {
		return false
	}
	tags := query.Get("tags")
	return tags == "" || slices.ContainsFunc(strings.Split(tags, ","), func(tag string) bool {
		return slices.Contains(p.Metadata.Tags, tag)
	})
}

func matchDeployment(d model.Deployment, query url.Values) bool {
	env := query.Get("target_env")
	return admits(query, "package_name", d.PackageName) && admits(query, "class_key", d.ClassKey) &&
		(query.Get("condition") == "" || strings.EqualFold(query.Get("condition"), string(d.Condition))) &&
		(env == "" || slices.Contains(d.TargetEnvs, env))
}

func matchUnit(u model.UnitStatus, query url.Values) bool {
	return admits(query, "deployment", u.DeploymentKey) && admits(query, "env", u.Cluster)
}

// admits reports whether a parameter is empty or has the given value.
func admits(query url.Values, parameter, value string) bool {
	return query.Get(parameter) == "" || query.Get(parameter) == value
}
