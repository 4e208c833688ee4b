package kube

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	fastjson "encoding/json/v2"
	"errors"
	"slices"
	"strconv"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// This file reads and writes the objects of a namespace. Responses to frequent requests are decoded straight into our
// types, because the dynamic client would parse each several times.

func (n *Namespace) of(r resource) dynamic.ResourceInterface {
	return n.client.Resource(schema.GroupVersionResource(r)).Namespace(n.name)
}

// versioned holds the kind, the resourceVersion and the labels of an object or a list.
type versioned struct {
	Kind     string `json:"kind"`
	Metadata struct {
		ResourceVersion string            `json:"resourceVersion"`
		Labels          map[string]string `json:"labels"`
	} `json:"metadata"`
}

// lenient makes the fast JSON decoder accept the same input as client-go's decoder, which is several times slower.
var lenient = fastjson.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

var errNotKubernetes = errors.New("the answer is no object")

// kinded decodes an object together with its field "kind".
type kinded[T any] struct {
	Kind   string `json:"kind"`
	Object T      `json:",embed"`
}

// get reads one object.
func get[T any](ctx context.Context, n *Namespace, r resource, name string) (T, error) {
	var found kinded[T]
	if err := n.read(ctx, "get", r, n.reading(r).Name(name), &found, &found.Kind); err != nil {
		return *new(T), err
	}
	return found.Object, nil
}

// Kubernetes keeps up to 12,500 terminated pods, for example after evictions. They would not fit into a response, so we
// have the API server filter pods with these field selectors.
const (
	livePods  = "status.phase!=Failed,status.phase!=Succeeded"
	endedPods = "status.phase!=Pending,status.phase!=Running,status.phase!=Unknown"
	// podsPerPage limits a list that may include terminated pods.
	podsPerPage = 50
)

// list reads the objects that carry a label. It leaves out pods that have ended.
func list[T any](ctx context.Context, n *Namespace, r resource, label, value string) ([]T, error) {
	return selected[T](ctx, n, r, label+"="+value)
}

// selected is like list, but takes any label selector. An empty selector matches all objects.
func selected[T any](ctx context.Context, n *Namespace, r resource, selector string) ([]T, error) {
	request := n.reading(r)
	if r == pods {
		request.Param("fieldSelector", livePods)
	}
	objects, err := items[T](ctx, n, r, request, selector)
	return slices.DeleteFunc(objects, func(object T) bool { // a proxy may ignore the selector
		p, isPod := any(&object).(*pod)
		return isPod && p.ended()
	}), err
}

// pageOfPods reads at most podsPerPage pods. Either selector may be empty.
func (n *Namespace) pageOfPods(ctx context.Context, labels, fields string) ([]pod, error) {
	return items[pod](ctx, n, pods, n.reading(pods).Param("fieldSelector", fields).Param("limit", strconv.Itoa(podsPerPage)), labels)
}

func items[T any](ctx context.Context, n *Namespace, r resource, request *rest.Request, labels string) ([]T, error) {
	var found struct {
		Kind  string `json:"kind"`
		Items []T    `json:"items"`
	}
	if labels != "" {
		request.Param("labelSelector", labels)
	}
	if err := n.read(ctx, "list", r, request, &found, &found.Kind); err != nil {
		return nil, err
	}
	return found.Items, nil
}

// reading begins a request that reads objects.
func (n *Namespace) reading(r resource) *rest.Request { return n.about(n.requests.Get(), r) }

func (n *Namespace) about(request *rest.Request, r resource) *rest.Request {
	root := "/apis"
	if r.Group == "" {
		root = "/api"
	}
	// Set the User-Agent here, because client-go copies each request that has none.
	request.SetHeader("Accept", runtime.ContentTypeJSON).SetHeader("User-Agent", n.config.UserAgent)
	// Pass the whole path at once. client-go builds the URL five times, and would join the namespace and the resource
	// each time.
	return request.AbsPath(root, r.Group, r.Version, "namespaces", n.name, r.Resource)
}

// answerBuffers pools the buffers for responses, up to a size of keptAnswerBytes. client-go would allocate each
// response twice, and collecting that garbage costs much CPU on a control plane node with a large heap.
var answerBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

const keptAnswerBytes = 256 << 10

// read sends a read-only request, decodes the response as send does, and classifies any error.
func (n *Namespace) read(ctx context.Context, verb string, r resource, request *rest.Request, into any, kind *string) error {
	return n.failed(verb, r, send(ctx, request, true, into, kind))
}

// send makes a request, and decodes the response into into. kind points to the field of into that receives the object's
// kind. A response without a kind is not from Kubernetes, and must not count as an empty list. The caller must classify
// the error with Namespace.failed.
func send(ctx context.Context, request *rest.Request, onlyReads bool, into any, kind *string) error {
	buffer := answerBuffers.Get().(*bytes.Buffer)
	defer func() {
		buffer.Reset()
		if buffer.Cap() <= keptAnswerBytes {
			answerBuffers.Put(buffer)
		}
	}()
	answer, err := receive(ctx, request, onlyReads, buffer)
	if err != nil {
		return err
	}
	if err = fastjson.Unmarshal(answer, into, lenient); err != nil { // the kind may follow the member that failed, or the answer may be cut off
		var head versioned
		*kind = ""
		if fastjson.Unmarshal(answer, &head, lenient) == nil {
			*kind = head.Kind
		}
		err = unreadableError{err}
	}
	if *kind != "" && *kind != "Status" {
		return err
	}
	var status metav1.Status
	if json.Unmarshal(answer, &status) == nil && status.Status == metav1.StatusFailure {
		return &apierrors.StatusError{ErrStatus: status}
	}
	return errNotKubernetes
}

// receive makes a request, and returns the response body, which may share memory with buffer.
func receive(ctx context.Context, request *rest.Request, onlyReads bool, buffer *bytes.Buffer) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := request.Stream(ctx)
	if onlyReads && (utilnet.IsConnectionReset(err) || utilnet.IsProbableEOF(err) || utilnet.IsHTTP2ConnectionLost(err)) {
		result := request.Do(ctx) // unlike Stream, it repeats a read whose connection breaks
		answer, _ := result.Raw()
		return answer, result.Error()
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	_, err = buffer.ReadFrom(body)
	return buffer.Bytes(), err
}

// create creates an object, and returns it as Kubernetes has stored it. The caller must classify the error with
// Namespace.failed.
func create[T any](ctx context.Context, n *Namespace, r resource, object map[string]any, dryRun ...string) (T, error) {
	body, err := json.Marshal(object)
	if err != nil {
		return *new(T), err
	}
	request := n.about(n.requests.Post(), r).SetHeader("Content-Type", runtime.ContentTypeJSON).Param("fieldManager", manager).Body(body)
	for _, stage := range dryRun {
		request.Param("dryRun", stage)
	}
	var made kinded[T]
	err = send(ctx, request, false, &made, &made.Kind)
	return made.Object, err
}

// apply sets the given fields of a Deployment by server-side apply, under the given field manager. It changes only the
// version that the caller has seen: if the Deployment has changed since, the caller must read it again, and if it is
// gone, it is not recreated.
func (n *Namespace) apply(ctx context.Context, manager string, seen *deployment, force bool, spec map[string]any) error {
	return n.applyWith(ctx, manager, seen, force, map[string]any{}, spec)
}

// applyWith is like apply, but also sets fields of the Deployment's metadata. It stores the new resourceVersion in
// seen, so that the caller can apply again.
func (n *Namespace) applyWith(ctx context.Context, manager string, seen *deployment, force bool, meta, spec map[string]any) error {
	meta["name"], meta["uid"], meta["resourceVersion"] = seen.Metadata.Name, seen.Metadata.UID, seen.Metadata.ResourceVersion
	version, err := n.sendApply(ctx, manager, seen.Metadata.Name, force, map[string]any{"metadata": meta, "spec": spec})
	if err == nil && seen.Metadata.ResourceVersion != "" {
		seen.Metadata.ResourceVersion = version
	}
	if apierrors.IsConflict(err) && !apierrors.HasStatusCause(err, metav1.CauseTypeFieldManagerConflict) {
		return &Error{Kind: ErrNotYet, Message: "the Deployment " + seen.Metadata.Name + " is being changed", Err: err}
	}
	return n.failed("patch", deployments, err)
}

// sendApply sends a server-side apply for a Deployment, and returns the new resourceVersion. The caller must classify
// the error with Namespace.failed.
func (n *Namespace) sendApply(ctx context.Context, manager, name string, force bool, object map[string]any) (version string, err error) {
	object["apiVersion"], object["kind"] = "apps/v1", "Deployment"
	body, err := json.Marshal(object)
	if err != nil {
		return "", err
	}
	request := n.about(n.requests.Patch(types.ApplyPatchType), deployments).Name(name).
		Param("fieldManager", manager).Param("force", strconv.FormatBool(force)).Body(body)
	var written versioned
	err = send(ctx, request, false, &written, &written.Kind)
	return written.Metadata.ResourceVersion, err
}

// merge patches a ClassRuntime. Fields that the change does not name are kept.
func (n *Namespace) merge(ctx context.Context, name string, change map[string]any) error {
	body, err := json.Marshal(change)
	if err != nil {
		return invalid("the change cannot be encoded: %v", err)
	}
	_, err = n.of(classRuntimes).Patch(ctx, name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: manager})
	return n.failed("patch", classRuntimes, err)
}
