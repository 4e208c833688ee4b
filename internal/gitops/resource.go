package gitops

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/oprc/oprc-pm/internal/client"
)

const (
	// finalizer keeps a resource until its documents are gone.
	finalizer = Group + "/documents"
	// onDelete is the annotation that says what becomes of the documents: keep, or nothing.
	onDelete = Group + "/on-delete"
	// manager is the name under which resources are changed.
	manager = "oprc-pm-gitops"
)

// resource is one resource as it was read, while it is dealt with.
type resource struct {
	c      *controller
	api    *client.Client
	item   item
	object *unstructured.Unstructured
	spec   map[string]any
	status Status
	// version is the newest of the resource that is known.
	version string
}

func (c *controller) resource(object *unstructured.Unstructured) (*resource, error) {
	r := &resource{
		c: c, api: c.clients[c.Namespaces[object.GetNamespace()]], object: object,
		item: item{object.GetKind(), object.GetNamespace(), object.GetName()}, status: Status{ObservedGeneration: -1},
		version: object.GetResourceVersion(),
	}
	r.spec, _, _ = unstructured.NestedMap(object.Object, "spec") // one that is no object describes nothing
	if status, ok := object.Object["status"].(map[string]any); ok {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(status, &r.status); err != nil {
			return nil, fmt.Errorf("read the status: %w", err)
		}
	}
	return r, nil
}

// written is what the status says of a document; nil: the resource has not written it.
func (r *resource) written(kind, name string) *Written {
	i := slices.IndexFunc(r.status.Written, func(w Written) bool { return w.Kind == kind && w.Name == name })
	if i < 0 {
		return nil
	}
	return &r.status.Written[i]
}

// dropped is what the resource has written and does not describe any more.
func (r *resource) dropped() []Written {
	described := documentsOf(r.object)
	return slices.DeleteFunc(slices.Clone(r.status.Written), func(w Written) bool { return slices.Contains(described, w.id()) })
}

func (r *resource) client() dynamic.ResourceInterface {
	return r.c.Kubernetes.Resource(resourceOf(r.item.kind)).Namespace(r.item.namespace)
}

func (r *resource) held() bool { return slices.Contains(r.object.GetFinalizers(), finalizer) }

// hold keeps the resource from vanishing before its documents, or lets it go.
func (r *resource) hold(ctx context.Context, hold bool) error {
	if r.held() == hold {
		return nil
	}
	after, err := setFinalizer(ctx, r.client(), r.object, hold)
	if err == nil {
		r.version = after.GetResourceVersion()
	}
	return err
}

// setFinalizer returns the resource as it is then, or last was.
func setFinalizer(ctx context.Context, resources dynamic.ResourceInterface, object *unstructured.Unstructured, hold bool) (*unstructured.Unstructured, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	finalizers := slices.DeleteFunc(object.GetFinalizers(), func(name string) bool { return name == finalizer })
	if hold {
		finalizers = append(finalizers, finalizer)
	}
	// The version is there so that nobody else's is lost.
	change := map[string]any{"metadata": map[string]any{"finalizers": finalizers, "resourceVersion": object.GetResourceVersion()}}
	body, err := json.Marshal(change)
	if err != nil {
		return nil, err
	}
	after, err := resources.Patch(ctx, object.GetName(), types.MergePatchType, body, metav1.PatchOptions{FieldManager: manager})
	if apierrors.IsNotFound(err) {
		return object, nil
	}
	if err != nil {
		return nil, fmt.Errorf("change the finalizers: %w", err)
	}
	return after, nil
}

// save writes a status, unless it is there.
func (r *resource) save(ctx context.Context, status Status) error {
	if reflect.DeepEqual(status, r.status) {
		return nil
	}
	for attempt := 1; ; attempt++ {
		err := r.patchStatus(ctx, status)
		if apierrors.IsNotFound(err) {
			return nil
		}
		if err == nil {
			r.status = status
			return nil
		}
		if !apierrors.IsConflict(err) || attempt == attempts {
			return fmt.Errorf("write the status: %w", err)
		}
		now, err := r.c.read(ctx, r.item)
		if apierrors.IsNotFound(err) || err == nil && now.object.GetUID() != r.object.GetUID() {
			return nil // another one with this name has written nothing yet
		}
		if err != nil {
			return err
		}
		r.version = now.version
	}
}

// patchStatus writes a status if the resource is still of the version that was read.
func (r *resource) patchStatus(ctx context.Context, status Status) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&status)
	if err != nil {
		return err
	}
	for _, name := range []string{"conditions", "written", "class", "clusters", "revision"} {
		if _, there := fields[name]; !there {
			fields[name] = nil // else what was there stays
		}
	}
	body, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": r.version}, "status": fields})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	after, err := r.client().Patch(ctx, r.item.name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: manager}, "status")
	if err == nil {
		r.version = after.GetResourceVersion()
	}
	return err
}

// maxMessage is what an event of Kubernetes takes.
const maxMessage = 1024

// record makes an event about the resource. One that is lost harms nobody.
func (r *resource) record(ctx context.Context, reason, message string) {
	if len(message) > maxMessage {
		message = message[:maxMessage-3] + "..."
	}
	r.c.Logger.Info("a resource was told something", "message", message, "reason", reason, "kind", r.item.kind, "namespace", r.item.namespace, "name", r.item.name)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	now := time.Now().UTC().Format(time.RFC3339)
	event := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Event", "metadata": map[string]any{"generateName": r.item.name + ".", "namespace": r.item.namespace},
		"involvedObject": map[string]any{
			"apiVersion": Group + "/" + Version, "kind": r.item.kind, "namespace": r.item.namespace, "name": r.item.name,
			"uid": string(r.object.GetUID()), "resourceVersion": r.object.GetResourceVersion(),
		},
		"reason": reason, "message": message, "type": "Normal", "count": int64(1), "firstTimestamp": now, "lastTimestamp": now,
		"source": map[string]any{"component": manager}, "reportingComponent": manager,
	}}
	events := schema.GroupVersionResource{Version: "v1", Resource: "events"}
	if _, err := r.c.Kubernetes.Resource(events).Namespace(r.item.namespace).Create(ctx, event, metav1.CreateOptions{}); err != nil {
		r.c.Logger.Warn("cannot make an event", "error", err)
	}
}
