package sim

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	fastjson "encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// platformRoutes are the HTTP routes of a simulator that has a Config.Platform: the Kubernetes API of its cluster, the
// gateway, and the routes below /sim/ that control the simulator.
var platformRoutes = sync.OnceValue(func() http.Handler {
	mux := http.NewServeMux()
	for _, prefix := range []string{"/apis/oaas.io/v1alpha1", "/apis/apps/v1", "/api/v1"} {
		mux.HandleFunc(prefix+"/namespaces/{namespace}/{kind}", serveKube)
		mux.HandleFunc(prefix+"/namespaces/{namespace}/{kind}/{name}", serveKube)
	}
	mux.HandleFunc("/api/v1/namespaces/{namespace}/pods/{name}/portforward", serveForward)
	mux.HandleFunc("GET /api/v1/namespaces/{namespace}", serveNamespace)
	mux.HandleFunc("POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews", serveRights)
	mux.HandleFunc("GET /api/v1/namespaces/{namespace}/pods/{name}/log", serveLog)
	mux.HandleFunc("GET /openapi/v3/apis/oaas.io/v1alpha1", serveSchema)
	mux.HandleFunc("GET /apis/security.openshift.io", serveOpenShift)
	addControl(mux)
	addPlatformControl(mux)
	addGateway(mux)
	mux.HandleFunc("/", noKubeRoute)
	return mux
})

// serveNamespace serves the cluster's Namespace object. Its uid is derived from its name, so it stays the same after a
// restart.
func serveNamespace(w http.ResponseWriter, r *http.Request) {
	name, image := simOf(r).cfg.Name, cmp.Or(simOf(r).faults.get().GuardImage, new("oprc-pm:simulated"))
	writeJSON(w, http.StatusOK, map[string]any{"kind": "Namespace", "apiVersion": "v1", "metadata": map[string]any{
		"name": name, "uid": "uid-" + name, "annotations": map[string]string{tunnel.SimulatedAnnotation: *image},
	}})
}

// serveRights answers permission checks. A caller has all permissions, but only in the cluster's
// own namespace.
func serveRights(w http.ResponseWriter, r *http.Request) {
	var review struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
		Spec       struct {
			ResourceAttributes struct {
				Namespace string `json:"namespace"`
			} `json:"resourceAttributes"`
		} `json:"spec"`
		Status struct {
			Allowed bool `json:"allowed"`
		} `json:"status"`
	}
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		kubeRefuse(w, bodyRefusal(err))
		return
	}
	s := simOf(r)
	x := newExchange(protocolKube, callKubeReview, "", r.Header.Get)
	x.shown.verified = r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	x.do = func(*Call) (answer, error) {
		review.Status.Allowed = review.Spec.ResourceAttributes.Namespace == s.cfg.Name
		return answer{status: http.StatusCreated, body: review}, nil
	}
	answerKube(w, r, s, x)
}

// serveSchema serves a ClassRuntime schema with only the field that differs between the platform's
// releases.
func serveSchema(w http.ResponseWriter, r *http.Request) {
	properties := map[string]any{}
	if simOf(r).faults.get().Volumes != platform.OldPlatformRelease {
		properties["zenoh_mode"] = map[string]any{"type": "string"}
	}
	writeJSON(w, http.StatusOK, map[string]any{"properties": properties})
}

// serveOpenShift serves the API group that only OpenShift has.
func serveOpenShift(w http.ResponseWriter, r *http.Request) {
	if simOf(r).faults.get().Volumes != platform.OpenShift {
		noKubeRoute(w, r)
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"kind": "APIGroup", "apiVersion": "v1", "name": "security.openshift.io"})
}

// serveLog sends the log of a pod, always with timestamps.
func serveLog(w http.ResponseWriter, r *http.Request) {
	s, pod := simOf(r), r.PathValue("name")
	var lines []string
	x := newExchange(protocolKube, callKubeGet, "", r.Header.Get)
	x.call.Object = "pods/" + pod + "/log"
	x.shown.verified = r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	x.do = func(*Call) (_ answer, err error) {
		lines, err = s.platform.Log(pod, r.URL.Query().Get("previous") == "true")
		if refused, is := errors.AsType[*platform.Refusal](err); is {
			err = &refusal{refused.Status, refused.Reason, refused.Message}
		}
		return answer{}, err
	}
	if _, _, err := s.run(r.Context(), x); err != nil {
		kubeRefuse(w, asRefusal(err))
		return
	}
	if tail, err := strconv.Atoi(r.URL.Query().Get("tailLines")); err == nil && tail >= 0 {
		lines = lines[max(0, len(lines)-tail):]
	}
	w.Header().Set("Content-Type", "text/plain")
	_, _ = io.WriteString(w, strings.Join(lines, "")) // the caller may have disconnected
}

func noKubeRoute(w http.ResponseWriter, _ *http.Request) {
	kubeRefuse(w, &refusal{http.StatusNotFound, "NotFound", "the server could not find the requested resource"})
}

// kubeKinds maps each resource that the API server has to the path prefix of its API group.
var kubeKinds = map[string]string{
	"classruntimes": "/apis/oaas.io/", "deployments": "/apis/apps/", "replicasets": "/apis/apps/", "pods": "/api/v1/", "persistentvolumeclaims": "/api/v1/",
}

func serveKube(w http.ResponseWriter, r *http.Request) {
	if group := kubeKinds[r.PathValue("kind")]; group == "" || !strings.HasPrefix(r.URL.Path, group) {
		noKubeRoute(w, r)
		return
	}
	if r.URL.Query().Get("watch") == "true" {
		serveWatch(w, r)
		return
	}
	s, name := simOf(r), r.PathValue("name")
	request := platform.Request{
		Kind: r.PathValue("kind"), Name: name, Selector: r.URL.Query().Get("labelSelector"),
		FieldManager: r.URL.Query().Get("fieldManager"), Force: r.URL.Query().Get("force") == "true", GracePeriodSeconds: -1,
	}
	request.ContentType, _, _ = strings.Cut(r.Header.Get("Content-Type"), ";")
	if seconds, err := strconv.Atoi(r.URL.Query().Get("gracePeriodSeconds")); err == nil {
		request.GracePeriodSeconds = seconds
	}
	call := ""
	switch {
	case r.Method == http.MethodGet && name == "":
		request.Verb, call = "list", callKubeList
	case r.Method == http.MethodGet:
		request.Verb, call = "get", callKubeGet
	case r.Method == http.MethodPost && name == "":
		request.Verb, request.DryRun, call = "create", r.URL.Query().Has("dryRun"), callKubeCreate
	case r.Method == http.MethodPatch && name != "":
		request.Verb, call = "patch", callKubePatch
	case r.Method == http.MethodDelete && name != "":
		request.Verb, call = "delete", callKubeDelete
	}
	if call == "" {
		kubeRefuse(w, &refusal{http.StatusMethodNotAllowed, "MethodNotAllowed", "the simulated API server does not do this"})
		return
	}
	var err error
	if request.Body, err = io.ReadAll(r.Body); err != nil {
		kubeRefuse(w, bodyRefusal(err))
		return
	}
	x := newExchange(protocolKube, call, "", r.Header.Get)
	x.call.Object = strings.TrimSuffix(request.Kind+"/"+name, "/")
	x.shown.verified = r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	x.do = func(call *Call) (answer, error) { return s.callKube(call, r.PathValue("namespace"), request) }
	answerKube(w, r, s, x)
}

// answerKube executes a call and writes its response, subject to the faults.
func answerKube(w http.ResponseWriter, r *http.Request, s *Sim, x *exchange) {
	reply, garbage, err := s.run(r.Context(), x)
	switch {
	case errors.Is(err, errCut):
		panic(http.ErrAbortHandler) // cuts the connection
	case err != nil:
		kubeRefuse(w, asRefusal(err))
	case garbage:
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"kind":<<<`) // the caller may have disconnected
	default:
		// Use the faster JSON encoder, because encoding is a large part of the work when many clusters are simulated.
		body, _ := fastjson.Marshal(reply.body, likeKubernetes) // it came from JSON
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		w.WriteHeader(reply.status)
		_, _ = w.Write(body) // the caller may have disconnected
	}
}

// likeKubernetes holds the JSON options that encode equal objects to equal bytes, as an API server does.
var likeKubernetes = fastjson.JoinOptions(fastjson.Deterministic(true),
	fastjson.FormatNilMapAsNull(true), fastjson.FormatNilSliceAsNull(true), jsontext.AllowInvalidUTF8(true))

func (s *Sim) callKube(call *Call, namespace string, request platform.Request) (answer, error) {
	if namespace != s.cfg.Name {
		return answer{}, &refusal{http.StatusForbidden, "Forbidden", request.Kind + " is forbidden: there are no rights in namespace " + strconv.Quote(namespace)}
	}
	result, err := s.platform.HandleAPIRequest(request)
	call.Unit = result.Unit
	if refused := (*platform.Refusal)(nil); errors.As(err, &refused) {
		return answer{}, &refusal{refused.Status, refused.Reason, refused.Message}
	}
	reply := answer{status: http.StatusOK, body: result.Body}
	switch {
	case result.Created:
		reply.status, reply.effect = http.StatusCreated, EffectCreated
	case result.Changed:
		reply.effect = EffectChanged
	case result.Deleted:
		reply.effect = EffectDeleted
	case request.Verb == "patch":
		reply.effect = EffectUnchanged
	}
	return reply, err
}

// kubeReasons maps the status of a refusal to the Kubernetes reason.
var kubeReasons = map[int]string{
	http.StatusUnauthorized: "Unauthorized", http.StatusForbidden: "Forbidden", http.StatusNotFound: "NotFound",
	http.StatusConflict: "Conflict", http.StatusTooManyRequests: "TooManyRequests", http.StatusRequestEntityTooLarge: "RequestEntityTooLarge",
	http.StatusInternalServerError: "InternalError", http.StatusServiceUnavailable: "ServiceUnavailable", http.StatusGatewayTimeout: "Timeout",
}

// kubeRefuse answers with a Status object.
func kubeRefuse(w http.ResponseWriter, r *refusal) {
	reason := r.code
	if known := kubeReasons[r.status]; known != "" && strings.ToLower(reason) == reason {
		reason = known
	}
	status := map[string]any{
		"kind": "Status", "apiVersion": "v1", "metadata": map[string]any{}, "status": "Failure",
		"message": r.message, "reason": reason, "code": r.status,
	}
	if reason == platform.FieldManagerConflict {
		path := r.message[strings.LastIndexByte(r.message, ' ')+1:]
		status["reason"] = "Conflict"
		status["details"] = map[string]any{"causes": []any{map[string]any{"reason": reason, "message": r.message, "field": path}}}
	}
	writeJSON(w, r.status, status)
}
