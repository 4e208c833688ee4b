package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	release "helm.sh/helm/v4/pkg/release/v1"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"sigs.k8s.io/yaml"
)

// A manifest is the chart, rendered with specific values into one file.
type manifest struct {
	file string
	// values is the path of a values file, either absolute or relative to top. "" means the chart's
	// own values.
	values string
	about  string
}

var manifests = []manifest{
	{"deploy/kubernetes/secure.yaml", "", `# Three nodes, encrypted, and closed to everybody who does not show who they are.`},
	{"deploy/kubernetes/trial.yaml", "deploy/chart/trial.yaml", `# One node to try out, open to everybody who reaches it.`},
}

const (
	chartDir  = "deploy/chart"
	namespace = "oprc-pm"
)

// render returns the content of the whole file.
func (m manifest) render(top string) (string, error) {
	values := map[string]any{}
	if m.values != "" {
		file := m.values
		if !filepath.IsAbs(file) {
			file = filepath.Join(top, file)
		}
		text, err := os.ReadFile(file)
		if err == nil {
			err = yaml.UnmarshalStrict(text, &values)
		}
		if err != nil {
			return "", err
		}
	}
	objects, err := render(filepath.Join(top, chartDir), values)
	if err != nil {
		return "", err
	}
	if m.file != "" {
		m.about += fmt.Sprintf(`
# make image PUSH=REPOSITORY sends the image to your registry, and prints its TAG. Then:
#
#   sed 's|%s:%s|REPOSITORY:TAG|' %s | kubectl apply -f -
#
# Made from deploy/chart by make manifests.`, placeholder["repository"], placeholder["tag"], m.file)
	}
	head := fmt.Sprintf(`%s
apiVersion: v1
kind: Namespace
metadata:
  name: %s
  labels:
    pod-security.kubernetes.io/enforce: restricted
`, m.about, namespace)
	return head + "---\n" + strings.Join(objects, "\n---\n") + "\n", nil
}

// placeholder is the image to use if the values name none.
var placeholder = map[string]any{"repository": "registry.example.com/oprc-pm", "tag": "TAG"}

// render returns the objects of a new release, in the order in which Helm would create them.
func render(dir string, values map[string]any) ([]string, error) {
	return target{release: "oprc-pm", namespace: namespace}.render(dir, values)
}

// target is where the chart is installed.
type target struct {
	release, namespace string
	// kinds lists the kinds that the cluster has in addition to the built-in ones, as
	// GROUP/VERSION/KIND.
	kinds []string
	// upgrade renders the chart as helm upgrade does.
	upgrade bool
}

func (to target) render(dir string, values map[string]any) ([]string, error) {
	if _, named := values["image"]; !named {
		values = maps.Clone(values)
		values["image"] = placeholder
	}
	chart, err := loader.LoadDir(dir)
	if err != nil {
		return nil, err
	}
	options := common.ReleaseOptions{Name: to.release, Namespace: to.namespace, Revision: 1, IsInstall: !to.upgrade, IsUpgrade: to.upgrade}
	cluster := common.DefaultCapabilities.Copy()
	cluster.APIVersions = slices.Concat(cluster.APIVersions, to.kinds)
	all, err := util.ToRenderValues(chart, values, options, cluster)
	if err != nil {
		return nil, err
	}
	files, err := engine.Render(chart, all)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasSuffix(name, "NOTES.txt") })
	hooks, rest, err := releaseutil.SortManifests(files, nil, releaseutil.InstallOrder)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(hooks, func(a, b *release.Hook) int { return a.Weight - b.Weight })
	var objects []string
	for _, hook := range hooks {
		objects = append(objects, strings.TrimSpace(hook.Manifest))
	}
	for _, m := range rest {
		objects = append(objects, strings.TrimSpace(m.Content))
	}
	return objects, nil
}
