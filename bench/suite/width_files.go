package suite

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// The files of the step width. changedFile is catalogueFile with another image in every function. releaseFile has the
// package till, which devFile runs in one cluster and prodFile in all.
const (
	catalogueFile = "catalogue.yml"
	changedFile   = "changed.yml"
	releaseFile   = "till.yml"
	devFile       = "dev.yml"
	prodFile      = "prod.yml"
)

// firstCluster is the name of the first simulated cluster.
const firstCluster = "sim-0001"

func (b *widthBed) writeFiles(seed uint64, packages int) error {
	catalogue := b.drawCatalogue(rand.New(rand.NewPCG(seed, 0)), packages)
	for name, text := range map[string][]byte{
		catalogueFile: catalogue,
		changedFile:   bytes.ReplaceAll(catalogue, []byte(":v1"), []byte(":v2")),
		releaseFile: []byte("{name: till, functions: [{key: add, provision_config: {container_image: 'till:1'}}],\n" +
			"classes: [{key: Till, function_bindings: [{name: add, function_key: add, stateless: true}]}]}"),
		devFile:  []byte("{key: dev, package_name: till, class_key: Till, target_envs: [" + firstCluster + "]}"),
		prodFile: []byte("{key: prod, package_name: till, class_key: Till, placement: {everywhere: true}, rollout: {wave: 50%, max_unavailable: 50%}}"),
	} {
		if err := os.WriteFile(filepath.Join(b.Dir, name), text, 0o600); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	return nil
}

// drawCatalogue returns packages of about 600 bytes, each with one deployment. Their names are in no order, some depend
// on earlier ones, and some leave their cluster to the planner.
func (b *widthBed) drawCatalogue(r *rand.Rand, packages int) (text []byte) {
	names := make([]string, packages)
	for i := range names {
		name := fmt.Sprintf("p%04x-%d", r.IntN(1<<16), i)
		names[i] = name
		text = fmt.Appendf(text, "---\nname: %s\nmetadata: {tags: [team-%d]}\n", name, r.IntN(20))
		if i > 0 && r.IntN(5) == 0 {
			text = fmt.Appendf(text, "dependencies: [%s]\n", names[r.IntN(i)])
		}
		functions, bindings := []byte("functions:\n"), []byte("classes:\n- key: Cart\n  function_bindings:\n")
		for n := range 1 + r.IntN(3) {
			functions = fmt.Appendf(functions, "- key: f%d\n  provision_config:\n    container_image: registry.example/%s-%d:v1\n  config: {MODE: m%d}\n", n, name, n, r.IntN(100))
			bindings = fmt.Appendf(bindings, "  - name: call%[1]d\n    function_key: f%[1]d\n    stateless: true\n", n)
		}
		cluster, _ := b.Farm.Cluster(i % b.Options.Clusters)
		where := "target_envs: [" + cluster + "]"
		if i > 0 && r.IntN(4) == 0 {
			where = "placement: {clusters: 1}"
		}
		text = fmt.Appendf(text, "%s%sdeployments:\n- key: %s\n  class_key: Cart\n  %s\n", functions, bindings, name, where)
	}
	return text
}
