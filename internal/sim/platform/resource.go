package platform

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// kind is a kind of Kubernetes resource that the simulated API server serves.
type kind struct{ plural, name, version string }

var (
	classRuntimes = kind{"classruntimes", "ClassRuntime", "oaas.io/v1alpha1"}
	deployments   = kind{"deployments", "Deployment", "apps/v1"}
	replicaSets   = kind{"replicasets", "ReplicaSet", "apps/v1"}
	pods          = kind{"pods", "Pod", "v1"}
	claims        = kind{"persistentvolumeclaims", "PersistentVolumeClaim", "v1"}
)

// full returns the kind's plural name with its API group, such as deployments.apps, as in messages of the API server.
func (k kind) full() string {
	if group, _, grouped := strings.Cut(k.version, "/"); grouped {
		return k.plural + "." + group
	}
	return k.plural
}

// resource is the part of an API server object that clients may write.
type resource struct {
	kind kind
	name string
	uid  string
	// body has metadata.labels, .annotations, .finalizers and spec.
	body    tree
	owners  owners
	created time.Time
	// version is the resourceVersion, generation counts the changes of spec.
	version, generation uint64
}

func (p *Platform) newResource(k kind, name string, body tree) resource {
	p.number++
	return resource{
		kind: k, name: name, uid: uid(p.number), body: body, owners: owners{},
		created: p.time, version: p.number, generation: 1,
	}
}

// uid returns a unique id that looks like a UUID.
func uid(number uint64) string {
	sum := sha256.Sum256(strconv.AppendUint(nil, number, 10))
	text := hex.EncodeToString(sum[:16])
	return fmt.Sprintf("%s-%s-%s-%s-%s", text[:8], text[8:12], text[12:16], text[16:20], text[20:])
}

// shortHash returns a hash of value as ten hexadecimal digits, for use in the names of resources.
func shortHash(value any) string {
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("platform: hash: %v", err)) // it came from JSON
	}
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:5])
}

// render is the object as the API server shows it, without its status.
func (r *resource) render(namespace string) tree {
	shown := relist("", r.body).(tree)
	metadata, _ := shown["metadata"].(tree)
	if metadata == nil {
		metadata = tree{}
	}
	metadata["name"], metadata["namespace"], metadata["uid"] = r.name, namespace, r.uid
	metadata["resourceVersion"] = strconv.FormatUint(r.version, 10)
	metadata["creationTimestamp"] = stamp(r.created)
	if r.generation > 0 {
		metadata["generation"] = r.generation
	}
	shown["metadata"], shown["apiVersion"], shown["kind"] = metadata, r.kind.version, r.kind.name
	return shown
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (r *resource) labels() tree {
	labels, _ := at(r.body, "metadata", "labels").(tree)
	return labels
}

// maxLabel is the longest value that a label may have, and the longest name of a
// service.
const maxLabel = 63

// checkLabels refuses labels that Kubernetes refuses.
func checkLabels(k kind, name string, labels tree) error {
	for label, value := range labels {
		if text, _ := value.(string); len(text) > maxLabel {
			return invalid("%s.%s %q is invalid: metadata.labels: Invalid value: %q: must be no more than %d characters (%s)",
				k.name, k.version, name, text, maxLabel, label)
		}
	}
	return nil
}

// selector is a label selector: NAME=VALUE, NAME!=VALUE, NAME and !NAME.
type selector []func(labels tree) bool

func parseSelector(text string) (selector, error) {
	var s selector
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		if strings.ContainsAny(part, "() ") {
			return nil, badRequest("unable to parse requirement: %q is more than the simulator knows", part)
		}
		name, value, compared := strings.Cut(part, "=")
		name, unequal := strings.CutSuffix(name, "!")
		value = strings.TrimPrefix(value, "=")
		absent := strings.TrimPrefix(name, "!")
		s = append(s, func(labels tree) bool {
			if !compared {
				_, has := labels[absent]
				return has == (absent == name)
			}
			return (labels[name] == value) != unequal
		})
	}
	return s, nil
}

func (s selector) matches(labels tree) bool {
	return !slices.ContainsFunc(s, func(holds func(tree) bool) bool { return !holds(labels) })
}
