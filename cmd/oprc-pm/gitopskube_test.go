package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"
)

type object = map[string]any

// kubeAPI fakes the parts of an API server that `oprc-pm gitops` uses: lists, watches (with
// bookmarks, disconnects and expiry), versioned patches, finalizers, and deletion of definitions.
type kubeAPI struct {
	t          *testing.T
	kubeconfig string

	mu      sync.Mutex
	version int
	// objects by path, and changes in order.
	objects map[string]object
	changes []kubeChange
	// forgotten is the version up to which changes are not known any more.
	forgotten int
	// changed is closed at the next change, or when watches are to end.
	changed chan struct{}
	// cut counts how often all watches were ended.
	cut int
	// conflicts is the number of patches to reject with a conflict.
	conflicts int
	// undefined: the definitions are being deleted.
	undefined bool
	// late: watches do not tell yet what changes.
	late   bool
	events []string
}

type kubeChange struct {
	version int
	kind    string
	path    string
	object  object
}

const kubeResources = "/apis/pm.oaas.io/v1alpha1/namespaces/"

func newKubeAPI(t *testing.T) *kubeAPI {
	t.Helper()
	k := &kubeAPI{t: t, objects: map[string]object{}, changed: make(chan struct{})}
	server := httptest.NewServer(k)
	t.Cleanup(server.Close)
	k.kubeconfig = tempFile(t, "kubeconfig", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "here", "clusters": [{"name": "c", "cluster": {"server": %q}}],
		"contexts": [{"name": "here", "context": {"cluster": "c", "namespace": "team"}}]}`, server.URL))
	return k
}

// path is where a resource stands, as KIND/NAME or KIND/NAMESPACE/NAME.
func kubePath(id string) string {
	parts := strings.Split(id, "/")
	if len(parts) == 2 {
		parts = []string{parts[0], "team", parts[1]}
	}
	return kubeResources + parts[1] + "/" + strings.ToLower(parts[0]) + "s/" + parts[2]
}

// apply makes a resource, or changes what it says.
func (k *kubeAPI) apply(id, spec string) {
	k.t.Helper()
	var said object
	if err := yaml.Unmarshal([]byte(spec), &said); err != nil {
		k.t.Fatal(err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	path := kubePath(id)
	parts := strings.Split(path, "/")
	if present := k.objects[path]; present != nil {
		next := copied(present)
		next["spec"] = said
		k.store(path, next)
		return
	}
	k.store(path, object{
		"apiVersion": "pm.oaas.io/v1alpha1", "kind": strings.Split(id, "/")[0], "spec": said,
		"metadata": object{
			"name": parts[len(parts)-1], "namespace": parts[5], "uid": fmt.Sprintf("uid-%d", k.version), "generation": 0,
			// Each is younger than those before.
			"creationTimestamp": time.Unix(1_700_000_000+int64(k.version), 0).UTC().Format(time.RFC3339),
		},
	})
}

// annotate sets an annotation.
func (k *kubeAPI) annotate(id, name, value string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	next := copied(k.objects[kubePath(id)])
	next["metadata"].(object)["annotations"] = object{name: value}
	k.store(kubePath(id), next)
}

// delete asks for the end of a resource.
func (k *kubeAPI) delete(id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	next := copied(k.objects[kubePath(id)])
	next["metadata"].(object)["deletionTimestamp"] = time.Now().UTC().Format(time.RFC3339)
	k.store(kubePath(id), next)
}

// store puts an object there, with k.mu held. One that is being deleted goes with its last finalizer.
func (k *kubeAPI) store(path string, next object) {
	k.version++
	before, kind := k.objects[path], "MODIFIED"
	metadata := next["metadata"].(object)
	switch {
	case before == nil:
		kind = "ADDED"
		metadata["generation"] = 1
	case fmt.Sprint(before["spec"]) != fmt.Sprint(next["spec"]) || before["metadata"].(object)["deletionTimestamp"] != metadata["deletionTimestamp"]:
		generation, err := strconv.Atoi(fmt.Sprint(metadata["generation"]))
		if err != nil {
			k.t.Error(err)
		}
		metadata["generation"] = generation + 1
	}
	metadata["resourceVersion"] = strconv.Itoa(k.version)
	next = copied(next)
	k.objects[path] = next
	if finalizers, _ := metadata["finalizers"].([]any); metadata["deletionTimestamp"] != nil && len(finalizers) == 0 {
		kind = "DELETED"
		delete(k.objects, path)
	}
	k.changes = append(k.changes, kubeChange{k.version, kind, path, next})
	close(k.changed)
	k.changed = make(chan struct{})
}

// interrupt ends all watches; what happened up to now cannot be asked for any more.
func (k *kubeAPI) interrupt() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.version++
	k.forgotten = k.version
	k.cut++
	close(k.changed)
	k.changed = make(chan struct{})
}

// delay makes watches hold back their events, or deliver all that they held back.
func (k *kubeAPI) delay(late bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.late = late
	close(k.changed)
	k.changed = make(chan struct{})
}

// get returns a resource, or nil.
func (k *kubeAPI) get(id string) object {
	k.mu.Lock()
	defer k.mu.Unlock()
	if present := k.objects[kubePath(id)]; present != nil {
		return copied(present)
	}
	return nil
}

func copied(from object) object {
	text, err := json.Marshal(from)
	if err != nil {
		panic(err) // it came as JSON, or as YAML of the test
	}
	var to object
	if err := json.Unmarshal(text, &to); err != nil {
		panic(err)
	}
	return to
}

// ServeHTTP implements http.Handler.
func (k *kubeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	switch {
	case strings.HasPrefix(r.URL.Path, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"):
		k.mu.Lock()
		definition := object{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": object{"name": "x"}}
		if k.undefined {
			definition["metadata"] = object{"name": "x", "deletionTimestamp": "2026-01-01T00:00:00Z"}
		}
		k.mu.Unlock()
		answerKube(w, http.StatusOK, definition)
	case r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/events"):
		var event object
		if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
			k.t.Error(err)
		}
		k.mu.Lock()
		k.events = append(k.events, fmt.Sprintf("%s %s: %s", event["involvedObject"].(object)["name"], event["reason"], event["message"]))
		k.mu.Unlock()
		answerKube(w, http.StatusCreated, event)
	case r.Method == http.MethodPatch:
		k.patch(w, r)
	case query.Get("sendInitialEvents") != "":
		refuseKube(w, http.StatusUnprocessableEntity, "Invalid", "sendInitialEvents is forbidden here")
	case query.Get("watch") != "":
		k.watch(w, r)
	default:
		k.read(w, r)
	}
}

func (k *kubeAPI) read(w http.ResponseWriter, r *http.Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if present := k.objects[r.URL.Path]; present != nil {
		answerKube(w, http.StatusOK, present)
		return
	}
	collection := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]
	if !slices.Contains([]string{"opackages", "oclassdeployments", "oclusters"}, collection) {
		refuseKube(w, http.StatusNotFound, "NotFound", collection+" not found")
		return
	}
	items := []object{}
	for _, path := range slices.Sorted(maps.Keys(k.objects)) {
		all := strings.HasPrefix(r.URL.Path, kubeResources)
		if all && strings.HasPrefix(path, r.URL.Path+"/") || !all && strings.Contains(path, "/"+collection+"/") {
			items = append(items, k.objects[path])
		}
	}
	answerKube(w, http.StatusOK, object{"apiVersion": "pm.oaas.io/v1alpha1", "kind": "List", "metadata": object{"resourceVersion": strconv.Itoa(k.version)}, "items": items})
}

func (k *kubeAPI) patch(w http.ResponseWriter, r *http.Request) {
	var change object
	if err := json.NewDecoder(r.Body).Decode(&change); err != nil {
		k.t.Error(err)
	}
	path, isStatus := strings.CutSuffix(r.URL.Path, "/status")
	k.mu.Lock()
	defer k.mu.Unlock()
	present := k.objects[path]
	if present == nil {
		refuseKube(w, http.StatusNotFound, "NotFound", path+" not found")
		return
	}
	metadata, _ := change["metadata"].(object)
	if version := metadata["resourceVersion"]; version != nil && version != present["metadata"].(object)["resourceVersion"] || k.conflicts > 0 {
		k.conflicts = max(0, k.conflicts-1)
		refuseKube(w, http.StatusConflict, "Conflict", "the object has been modified")
		return
	}
	next := copied(present)
	for _, part := range []string{"metadata", "status"} {
		if (part == "status") == isStatus && change[part] != nil {
			next[part] = merged(next[part], change[part])
		}
	}
	if fmt.Sprint(next) != fmt.Sprint(present) {
		k.store(path, next)
	}
	answerKube(w, http.StatusOK, next)
}

// merged is a merge patch (RFC 7396).
func merged(to, change any) any {
	changes, ok := change.(object)
	if !ok {
		return change
	}
	into, ok := to.(object)
	if !ok {
		into = object{}
	}
	for name, value := range changes {
		if value == nil {
			delete(into, name)
		} else {
			into[name] = merged(into[name], value)
		}
	}
	return into
}

func (k *kubeAPI) watch(w http.ResponseWriter, r *http.Request) {
	since, err := strconv.Atoi(r.URL.Query().Get("resourceVersion"))
	if err != nil {
		k.t.Errorf("a watch from %q", r.URL.Query().Get("resourceVersion"))
	}
	w.Header().Set("Content-Type", "application/json")
	send := func(kind string, o object) {
		if err := json.NewEncoder(w).Encode(object{"type": kind, "object": o}); err == nil {
			w.(http.Flusher).Flush()
		}
	}
	k.mu.Lock()
	cut := k.cut
	k.mu.Unlock()
	w.(http.Flusher).Flush()
	for {
		k.mu.Lock()
		tooOld, over, changed := since < k.forgotten, k.cut != cut, k.changed
		changes := slices.Clone(k.changes)
		if k.late {
			changes = nil
		}
		k.mu.Unlock()
		if over {
			return
		}
		if tooOld {
			send("ERROR", object{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Expired", "code": http.StatusGone, "message": "too old resource version"})
			return
		}
		for _, c := range changes {
			if c.version <= since {
				continue
			}
			since = c.version
			if strings.HasPrefix(c.path, r.URL.Path+"/") {
				send(c.kind, c.object)
			} else {
				send("BOOKMARK", object{"kind": "OPackage", "apiVersion": "pm.oaas.io/v1alpha1", "metadata": object{"resourceVersion": strconv.Itoa(since)}})
			}
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}

func answerKube(w http.ResponseWriter, status int, o object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(o) // the client may be gone
}

func refuseKube(w http.ResponseWriter, code int, reason, message string) {
	answerKube(w, code, object{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code, "message": message})
}
