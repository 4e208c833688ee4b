package platform

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// secrets returns the names of the Secrets whose keys become variables of the container.
func (s *podSpec) secrets() (names []string) {
	for _, from := range s.Containers[0].EnvFrom {
		if from.SecretRef.Name != "" {
			names = append(names, from.SecretRef.Name)
		}
	}
	return names
}

// withSecrets returns how an image behaves in a pod, given the Secrets that exist. As a kubelet does,
// it pulls the image first, and ignores a missing pull secret that the image does not need.
func (c *Cluster) withSecrets(image Image, spec *podSpec) Image {
	if image.Private && !slices.ContainsFunc(spec.ImagePullSecrets, func(s struct{ Name string }) bool { return !c.missing(s.Name) }) {
		return Image{WaitingReason: "ImagePullBackOff", Message: fmt.Sprintf("Back-off pulling image %q: pull access denied", spec.Containers[0].Image)}
	}
	names := spec.secrets()
	if i := slices.IndexFunc(names, c.missing); i >= 0 && (image.WaitingReason == "" || image.WaitingReason == crashLoop) {
		return Image{WaitingReason: "CreateContainerConfigError", Message: fmt.Sprintf("secret %q not found", names[i])}
	}
	return image
}

// readSecrets returns the value of FunctionResponse.Secrets for a container that starts now.
func (c *Cluster) readSecrets(spec *podSpec) string {
	names := spec.secrets()
	for i, name := range names {
		if n := c.rotations[name]; n > 0 {
			names[i] = fmt.Sprintf("%s#%d", name, n)
		}
	}
	return strings.Join(names, " ")
}

// RotateSecret gives a Secret new values, which only containers that start later see.
func (c *Cluster) RotateSecret(name string) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	c.platform.number++ // see Changes
	c.rotations[name]++
}

// ReplicaSets describes the ReplicaSets of a Deployment in the order of their creation. Each is its
// image, followed by its Secrets and by "pull:NAME" for each pull secret, separated by spaces.
func (c *Cluster) ReplicaSets(deployment string) (described []string) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	d := c.deployments[deployment]
	if d == nil {
		return nil
	}
	for _, set := range slices.SortedFunc(maps.Values(d.sets), func(a, b *replicaSet) int { return cmp.Compare(a.version, b.version) }) {
		words := append([]string{set.spec.Containers[0].Image}, set.spec.secrets()...)
		for _, s := range set.spec.ImagePullSecrets {
			words = append(words, "pull:"+s.Name)
		}
		described = append(described, strings.Join(words, " "))
	}
	return described
}
