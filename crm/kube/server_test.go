package kube

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"
)

type object = map[string]any

// apiServer answers the calls of this package like Kubernetes, without anything
// behind it: a Deployment has the pods that a test gives it.
type apiServer struct {
	t      *testing.T
	server *httptest.Server

	mu sync.Mutex
	// objects by resource and name.
	objects map[string]object
	version int
	// writes are the requests that changed something, or tried to.
	writes []string
	// refuse answers instead, when it returns a status other than 0.
	refuse func(r *http.Request) (code int, status object)
}

// newAPIServer holds the objects of a YAML text, in namespace "oaas".
func newAPIServer(t *testing.T, objects string) (*apiServer, *Namespace) {
	t.Helper()
	s := &apiServer{t: t, objects: map[string]object{}}
	s.put(objects)
	s.server = httptest.NewServer(s)
	t.Cleanup(s.server.Close)
	n, err := Open(Config{Kubeconfig: kubeconfig(t, s.server.URL)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return s, n
}

func kubeconfig(t *testing.T, url string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`
apiVersion: v1
kind: Config
current-context: here
clusters: [{name: c, cluster: {server: %q}}]
users: [{name: u, user: {token: secret}}]
contexts:
- {name: here, context: {cluster: c, user: u, namespace: oaas}}
- {name: there, context: {cluster: c, user: u}}
`, url)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

var resourceOfKind = map[string]string{"ClassRuntime": "classruntimes", "Deployment": "deployments", "Pod": "pods", "Service": "services", "StatefulSet": "statefulsets",
	"PersistentVolumeClaim": "persistentvolumeclaims"}

// put adds objects, or replaces them.
func (s *apiServer) put(text string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var o object
		err := decoder.Decode(&o)
		if err == io.EOF { //nolint:errorlint // as documented
			return
		}
		if err != nil {
			s.t.Fatal(err)
		}
		if o == nil {
			continue
		}
		meta := member(o, "metadata")
		s.version++
		meta["resourceVersion"] = fmt.Sprint(s.version)
		if meta["uid"] == nil {
			meta["uid"] = fmt.Sprintf("uid-%d", s.version)
		}
		s.objects[fmt.Sprintf("%s/%s", resourceOfKind[fmt.Sprint(o["kind"])], meta["name"])] = o
	}
}

func (s *apiServer) drop(keys ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		delete(s.objects, key)
	}
}

// written returns the writes since the last call.
func (s *apiServer) written() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	writes := s.writes
	s.writes = nil
	return writes
}

func (s *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	code, answer := 0, object(nil)
	if s.refuse != nil {
		code, answer = s.refuse(r)
	}
	if code == 0 {
		code, answer = s.answer(r)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	if err := json.NewEncoder(w).Encode(answer); err != nil {
		s.t.Error(err)
	}
}

func (s *apiServer) answer(r *http.Request) (int, object) {
	_, path, inNamespace := strings.Cut(r.URL.Path, "/namespaces/oaas/")
	kind, name, one := strings.Cut(path, "/")
	if !inNamespace || kind == "services" && s.objects["services/knative"] == nil {
		return http.StatusNotFound, nil
	}
	if !one {
		return http.StatusOK, s.list(kind, r.URL.Query().Get("labelSelector"))
	}
	o := s.objects[path]
	if o == nil {
		return failure(http.StatusNotFound, "NotFound", fmt.Sprintf("%s %q not found", kind, name), name)
	}
	if r.Method == http.MethodGet {
		return http.StatusOK, o
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		s.t.Error(err)
	}
	s.writes = append(s.writes, strings.TrimSpace(fmt.Sprintf("%s %s %s", r.Method, path, r.URL.Query().Get("fieldManager"))))
	var change object
	if err := json.Unmarshal(body, &change); err != nil {
		s.t.Error(err)
	}
	meta := member(o, "metadata")
	if r.Method == http.MethodDelete {
		meta["deletionTimestamp"], meta["deletionGracePeriodSeconds"] = "2026-01-01T00:00:00Z", change["gracePeriodSeconds"]
		return http.StatusOK, o
	}
	if wanted := member(change, "metadata")["resourceVersion"]; wanted != nil && wanted != meta["resourceVersion"] {
		return failure(http.StatusConflict, "Conflict", "the object has been modified", name)
	}
	delete(member(change, "metadata"), "uid")
	s.version++
	mergeInto(o, change)
	meta["resourceVersion"] = fmt.Sprint(s.version)
	return http.StatusOK, o
}

func (s *apiServer) list(kind, selector string) object {
	label, value, _ := strings.Cut(selector, "=")
	items := []object{}
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		if strings.HasPrefix(key, kind+"/") && member(member(s.objects[key], "metadata"), "labels")[label] == value {
			items = append(items, s.objects[key])
		}
	}
	return object{"apiVersion": "v1", "kind": "List", "items": items}
}

func failure(code int, reason, message, name string) (int, object) {
	return code, object{
		"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code, "reason": reason, "message": message,
		"details": object{"name": name},
	}
}

func member(o object, name string) object {
	inner, ok := o[name].(object)
	if !ok {
		inner = object{}
		o[name] = inner
	}
	return inner
}

// mergeInto is a merge patch that knows the containers of a Deployment.
func mergeInto(o, change object) {
	for name, value := range change {
		if inner, ok := value.(object); ok {
			mergeInto(member(o, name), inner)
			continue
		}
		if containers, ok := o[name].([]any); ok && name == "containers" {
			mergeInto(containers[0].(object), value.([]any)[0].(object))
			continue
		}
		if value == nil {
			delete(o, name)
			continue
		}
		o[name] = value
	}
}
