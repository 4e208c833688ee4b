package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file finds the cluster that the environment variables CRM_<NAME>_URL and CRM_<NAME>_TOKEN refer to. NAME is a
// cluster's name in upper case, with _ for every special character. If no cluster matches exactly, NAME may be an
// abbreviation: each of its words is a prefix of the corresponding word of the cluster's name. For example, the
// platform's specification uses CRM_PROD_EAST_URL for production-east. A NAME that matches two clusters is an error.

// namedVariable is a CRM_<NAME>_URL or CRM_<NAME>_TOKEN.
type namedVariable struct {
	variable, name string
	token          bool
	value          string
}

// applyNamed applies the variables CRM_<NAME>_URL and CRM_<NAME>_TOKEN to the clusters. It keeps tokens that match no
// cluster, because the cluster may be added at run time.
func (c *CRM) applyNamed(env environment) []error {
	var errs []error
	for _, v := range namedVariables(env) {
		if strings.HasPrefix(v.name, "CLUSTER_") && env.used[v.variable] {
			continue // handled by applyPrefixed
		}
		names := c.fitting(v.name)
		env.used[v.variable] = env.used[v.variable] || len(names) > 0 || v.token
		switch {
		case len(names) > 1:
			errs = append(errs, fmt.Errorf("%s: may mean %s; write the name out", v.variable, strings.Join(names, " or ")))
		case len(names) == 1:
			c.Clusters[names[0]] = v.apply(c.Clusters[names[0]])
		case v.token:
			if c.Tokens == nil {
				c.Tokens = map[string]Secret{}
			}
			c.Tokens[v.name] = Secret(v.value)
		}
	}
	return errs
}

// namedVariables returns all variables of the form CRM_<NAME>_URL and CRM_<NAME>_TOKEN, the shortest NAME first. So if
// two refer to the same cluster, the one with the full name is applied last and wins.
func namedVariables(env environment) []namedVariable {
	var found []namedVariable
	for _, variable := range slices.Sorted(maps.Keys(env.values)) {
		rest, ok := strings.CutPrefix(variable, "CRM_")
		if !ok {
			continue
		}
		v := namedVariable{variable: variable, value: env.peek(variable)}
		if v.name, ok = strings.CutSuffix(rest, "_TOKEN"); ok {
			v.token = true
		} else if v.name, ok = strings.CutSuffix(rest, "_URL"); !ok {
			continue
		}
		if v.name != "" {
			found = append(found, v)
		}
	}
	slices.SortStableFunc(found, func(a, b namedVariable) int { return len(a.name) - len(b.name) })
	return found
}

func (v namedVariable) apply(cluster CRMCluster) CRMCluster {
	if v.token {
		cluster.Authentication.AuthType = AuthBearer
		cluster.Authentication.Token = Secret(v.value)
	} else {
		cluster.BaseURL = v.value
	}
	return cluster
}

// fitting returns the clusters that a NAME matches, sorted.
func (c *CRM) fitting(name string) []string {
	var exact, abbreviated []string
	for _, cluster := range slices.Sorted(maps.Keys(c.Clusters)) {
		switch full := suffix(cluster); {
		case full == name:
			exact = append(exact, cluster)
		case abbreviates(name, full):
			abbreviated = append(abbreviated, cluster)
		}
	}
	if len(exact) > 0 || name == "DEFAULT" || strings.HasPrefix(name, "CLUSTER_") {
		return exact // the latter have a meaning of their own
	}
	return abbreviated
}

// minAbbreviation is the minimum length of an abbreviated word. Shorter ones would match by chance.
const minAbbreviation = 3

// abbreviates reports whether each word of name is a prefix of the corresponding word of full.
// Words with digits must be equal: EDGE_1 is not EDGE_10.
func abbreviates(name, full string) bool {
	short, long := strings.Split(name, "_"), strings.Split(full, "_")
	if len(short) != len(long) {
		return false
	}
	for i := range short {
		switch {
		case short[i] == long[i]:
		case len(short[i]) < minAbbreviation || strings.ContainsAny(short[i]+long[i], "0123456789"):
			return false
		case !strings.HasPrefix(long[i], short[i]):
			return false
		}
	}
	return true
}
