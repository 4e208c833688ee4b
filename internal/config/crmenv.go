package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// applyEnv applies the environment variables that configure clusters. The set of clusters comes from the first of these
// sources that names any: CRM_CLUSTERS_JSON, CRM_CLUSTERS, the configuration file, CRM_DEFAULT_URL, and the per-cluster
// variables. The per-cluster variables (CRM_CLUSTER_<NAME>_URL and so on, CRM_<NAME>_URL and CRM_<NAME>_TOKEN) then
// change individual clusters in that set.
func (c *CRM) applyEnv(env environment) []error {
	var errs []error
	byName := env.text("CRM_CLUSTERS")
	switch {
	case env.text("CRM_CLUSTERS_JSON") != "":
		c.Clusters, errs = clustersFromJSON("CRM_CLUSTERS_JSON", env)
	case byName != "":
		c.Clusters = map[string]CRMCluster{}
		for _, name := range splitList(byName) {
			c.Clusters[name] = DefaultCRMCluster()
		}
		if len(c.Clusters) == 0 {
			errs = append(errs, errors.New("CRM_CLUSTERS: names no cluster"))
		}
	case len(c.Clusters) > 0:
	case env.peek("CRM_DEFAULT_URL") != "":
		cluster := DefaultCRMCluster()
		errs = cluster.applyEnv("CRM_DEFAULT_", env)
		c.Clusters = map[string]CRMCluster{"default": cluster}
	default:
		c.Clusters = c.clustersOfVariables(env)
	}
	errs = append(errs, c.applyPrefixed(env)...)
	errs = append(errs, c.applyNamed(env)...)
	for _, name := range splitList(byName) {
		if cluster, ok := c.Clusters[name]; ok && cluster.BaseURL == "" {
			errs = append(errs, fmt.Errorf("%sURL: is not set, though CRM_CLUSTERS names the cluster", prefixOf(name)))
		}
	}
	return errs
}

// clustersOfVariables creates a cluster for each CRM_CLUSTER_<NAME>_URL and CRM_<NAME>_URL. It is
// used when nothing else names clusters. A cluster's name is NAME in lower case, or the default
// cluster's name if NAME matches it.
func (c *CRM) clustersOfVariables(env environment) map[string]CRMCluster {
	var clusters map[string]CRMCluster
	for _, v := range namedVariables(env) {
		name := strings.TrimPrefix(v.name, "CLUSTER_")
		if v.token || name == "" {
			continue
		}
		if full := suffix(c.DefaultCluster); full == name || abbreviates(name, full) {
			name = c.DefaultCluster
		} else {
			name = strings.ToLower(strings.ReplaceAll(name, "_", "-"))
		}
		if clusters == nil {
			clusters = map[string]CRMCluster{}
		}
		clusters[name] = DefaultCRMCluster()
	}
	return clusters
}

// keepDefaultCluster resets crm.default_cluster to fileDefault, its value from the configuration file, if an
// environment variable has set it to an unknown cluster. The platform's legacy package manager does the same. If no
// clusters are configured, the name is kept, because it may refer to a cluster that is added at run time.
func (c *Config) keepDefaultCluster(fileDefault string) {
	name, source := c.CRM.DefaultCluster, c.Sources["crm.default_cluster"]
	if _, known := c.CRM.Clusters[name]; known || len(c.CRM.Clusters) == 0 || name == fileDefault {
		return
	}
	c.warn("%s names %q, which is not among the clusters: it has no effect", source, name)
	c.CRM.DefaultCluster = fileDefault
}

// suffix returns a cluster's name as it is written in a variable name.
func suffix(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z':
			return r - 'a' + 'A'
		case r >= 'A' && r <= 'Z' || r >= '0' && r <= '9':
			return r
		}
		return '_'
	}, name)
}

func prefixOf(cluster string) string { return "CRM_CLUSTER_" + suffix(cluster) + "_" }

// applyPrefixed reads CRM_CLUSTER_A_URL and so on for each cluster.
func (c *CRM) applyPrefixed(env environment) []error {
	var errs []error
	owners := make(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(c.Clusters)) {
		prefix := prefixOf(name)
		if other, taken := owners[prefix]; taken && env.has(prefix) {
			errs = append(errs, fmt.Errorf("%s and %s would both be configured by %sURL: give them in a file or in CRM_CLUSTERS_JSON", other, name, prefix))
			continue
		}
		owners[prefix] = name
		cluster := c.Clusters[name]
		errs = append(errs, cluster.applyEnv(prefix, env)...)
		c.Clusters[name] = cluster
	}
	return errs
}

// applyEnv reads one cluster's settings from the environment. The name of each setting's variable is prefix followed by
// the setting's key in upper case.
func (c *CRMCluster) applyEnv(prefix string, env environment) []error {
	var errs []error
	for _, s := range settingsOf(reflect.ValueOf(c).Elem(), "") {
		section := s.key[:strings.LastIndexByte(s.key, '.')+1]
		var variables []string
		for _, spelling := range s.spellings() {
			variables = append(variables, variableName(prefix, section+spelling))
		}
		if _, err := env.apply(s, variables...); err != nil {
			errs = append(errs, err)
		}
	}
	c.normalize()
	return errs
}

// clustersFromJSON reads clusters from an environment variable that holds {"name":{…}} or [{"name":"name",…}]. Each
// cluster has the same keys as in a configuration file. Errors never quote the variable's value, because it may contain
// credentials.
func clustersFromJSON(variable string, env environment) (map[string]CRMCluster, []error) {
	text := env.text(variable)
	// If the value was quoted, the quotes inside the JSON may have been escaped.
	if inner := ""; json.Unmarshal([]byte(`"`+text+`"`), &inner) == nil {
		text = inner
	}
	document, err := parseJSON([]byte(text), func(int64) int { return 0 })
	if err != nil {
		return nil, []error{fmt.Errorf("%s: %w", variable, err)}
	}
	var clusters map[string]CRMCluster
	r := reader{name: variable, open: map[*model.Tree]bool{}, note: func(string, string) {}, lookup: func(string) (string, bool) { return "", false }}
	if document.Kind == model.TreeList {
		document = r.byName(document)
	}
	r.read(document, setting{value: reflect.ValueOf(&clusters).Elem()})
	for name, cluster := range clusters {
		if cluster.BaseURL == "" {
			r.errs = append(r.errs, fmt.Errorf("%s: cluster %q: url is missing", variable, name))
		}
	}
	return clusters, r.errs
}

// byName converts a list of clusters, each with a key "name", into a map from the names to the clusters.
func (r *reader) byName(list *model.Tree) *model.Tree {
	section := &model.Tree{Kind: model.TreeObject}
	for _, item := range list.Content {
		name := &model.Tree{}
		rest := &model.Tree{Kind: item.Kind}
		for i := 0; i+1 < len(item.Content); i += 2 {
			if item.Content[i].Text == "name" {
				name = item.Content[i+1]
			} else {
				rest.Content = append(rest.Content, item.Content[i], item.Content[i+1])
			}
		}
		if name.Text == "" {
			r.errs = append(r.errs, fmt.Errorf("%s: a cluster has no name", r.name))
			continue
		}
		section.Content = append(section.Content, name, rest)
	}
	return section
}
