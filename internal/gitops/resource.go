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
	// finalizer keeps a Kubernetes resource from being deleted until its documents (the packages, deployments and
	// clusters that it has written to the control plane) are gone.
	finalizer = Group + "/documents"
	// onDelete is the annotation that keeps a resource's documents in the control plane when the resource is deleted.
	// Its only value is "keep".
	onDelete = Group + "/on-delete"
	// manager is the field manager name under which this controller changes resources.
	manager = "oprc-pm-gitops"
)

// resource is a Kubernetes resource as it was read for one reconcile.
type resource struct {
	c      *controller
	api    *client.Client
	item   item
	object *unstructured.Unstructured
	spec   map[string]any
	status Status
	// version is the newest known resourceVersion of the resource.
	version string
}

func (c *controller) resource(object *unstructured.Unstructured) (*resource, error) {
	r := &resource{
		c: c, api: c.clients[c.Namespaces[object.GetNamespace()]], object: object,
		item: item{object.GetKind(), object.GetNamespace(), object.GetName()}, status: Status{ObservedGeneration: -1},
		version: object.GetResourceVersion(),
	}
	r.spec, _, _ = unstructured.NestedMap(object.Object, "spec") // a spec that is not an object describes nothing
	if status, ok := object.Object["status"].(map[string]any); ok {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(status, &r.status); err != nil {
			return nil, fmt.Errorf("read the status: %w", err)
		}
	}
	return r, nil
}

// written returns the status entry for a document, or nil if the resource has not written it.
func (r *resource) written(kind, name string) *OwnedDocument {
	i := slices.IndexFunc(r.status.Written, func(w OwnedDocument) bool { return w.Kind == kind && w.Name == name })
	if i < 0 {
		return nil
	}
	return &r.status.Written[i]
}

// dropped returns the documents that the resource has written but no longer describes.
func (r *resource) dropped() []OwnedDocument {
	described := documentsOf(r.object)
	return slices.DeleteFunc(slices.Clone(r.status.Written), func(w OwnedDocument) bool { return slices.Contains(described, w.id()) })
}

func (r *resource) client() dynamic.ResourceInterface {
	return r.c.Kubernetes.Resource(resourceOf(r.item.kind)).Namespace(r.item.namespace)
}

func (r *resource) hasFinalizer() bool { return slices.Contains(r.object.GetFinalizers(), finalizer) }

// ensureFinalizer adds or removes the finalizer that keeps the resource until its documents are gone.
func (r *resource) ensureFinalizer(ctx context.Context, hold bool) error {
	if r.hasFinalizer() == hold {
		return nil
	}
	after, err := setFinalizer(ctx, r.client(), r.object, hold)
	if err == nil {
		r.version = after.GetResourceVersion()
	}
	return err
}

// setFinalizer adds the finalizer if hold is true, and otherwise removes it. It returns the updated resource, or the
// last known version if the resource is gone.
func setFinalizer(ctx context.Context, resources dynamic.ResourceInterface, object *unstructured.Unstructured, hold bool) (*unstructured.Unstructured, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	finalizers := slices.DeleteFunc(object.GetFinalizers(), func(name string) bool { return name == finalizer })
	if hold {
		finalizers = append(finalizers, finalizer)
	}
	// Include the resourceVersion, so that the patch fails instead of overwriting a concurrent change to the
	// finalizers.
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

// save writes a status, unless it is unchanged.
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
			return nil // a new resource with the same name has written nothing yet
		}
		if err != nil {
			return err
		}
		r.version = now.version
	}
}

// patchStatus writes a status if the resource still has the version that was read.
func (r *resource) patchStatus(ctx context.Context, status Status) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&status)
	if err != nil {
		return err
	}
	for _, name := range []string{"conditions", "written", "class", "clusters", "revision"} {
		if _, there := fields[name]; !there {
			fields[name] = nil // otherwise the patch keeps the old value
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

// maxMessage is the length limit for the message of a Kubernetes event.
const maxMessage = 1024

// record creates a Kubernetes event about the resource. A failure is only logged, because losing an event is harmless.
func (r *resource) record(ctx context.Context, reason, message string) {
	if len(message) > maxMessage {
		message = message[:maxMessage-3] + "..."
	}
	r.c.Logger.Info("event about a resource", "message", message, "reason", reason, "kind", r.item.kind, "namespace", r.item.namespace, "name", r.item.name)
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
		r.c.Logger.Warn("cannot create an event", "err", err)
	}
}
