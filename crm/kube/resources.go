package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"time"

	fastjson "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/oprc/oprc-pm/model"
)

// resource is a kind of object, as the API's paths name it.
type resource schema.GroupVersionResource

var (
	classRuntimes = resource{Group: "oaas.io", Version: "v1alpha1", Resource: "classruntimes"}
	deployments   = resource{Group: "apps", Version: "v1", Resource: "deployments"}
	replicaSets   = resource{Group: "apps", Version: "v1", Resource: "replicasets"}
	pods          = resource{Version: "v1", Resource: "pods"}
)

// name is how messages and roles name a resource.
func (r resource) name() string {
	if r.Group == "" || r.Group == "apps" {
		return r.Resource
	}
	return r.Resource + "." + r.Group
}

// ownerLabel holds the name of the ClassRuntime on all objects that the CRM creates for it.
const ownerLabel = "oaas.io/owner"

// The types below have only the fields that this package reads.

type metadata struct {
	Name              string            `json:"name"`
	UID               string            `json:"uid"`
	ResourceVersion   string            `json:"resourceVersion"`
	Generation        int64             `json:"generation"`
	Labels            map[string]string `json:"labels"`
	Annotations       map[string]string `json:"annotations"`
	CreationTimestamp time.Time         `json:"creationTimestamp"`
	DeletionTimestamp *time.Time        `json:"deletionTimestamp"`
	OwnerReferences   []struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
	} `json:"ownerReferences"`
	ManagedFields []struct {
		Manager string `json:"manager"`
	} `json:"managedFields"`
	// DeletionGracePeriodSeconds is set together with DeletionTimestamp.
	DeletionGracePeriodSeconds int64 `json:"deletionGracePeriodSeconds"`
}

func (m metadata) deleting() bool { return m.DeletionTimestamp != nil }

type classRuntime struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		Addons    []string                       `json:"addons"`
		Class     string                         `json:"package_class_key"`
		Functions []model.FunctionDeploymentSpec `json:"functions"`
		Grid      struct {
			ShardType string `json:"shard_type"`
		} `json:"odgm_config"`
	} `json:"spec"`
	Status struct {
		Phase              string `json:"phase"`
		ObservedGeneration int64  `json:"observed_generation"`
	} `json:"status"`
}

type condition struct {
	Type    string `json:"type"`
	Status  string `json:"status"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

func find(conditions []condition, kind string) condition {
	for _, c := range conditions {
		if c.Type == kind {
			return c
		}
	}
	return condition{}
}

type deployment struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		Paused   bool  `json:"paused"`
		Replicas int64 `json:"replicas"`
		Template struct {
			Metadata metadata `json:"metadata"`
			Spec     podSpec  `json:"spec"`
		} `json:"template"`
	} `json:"spec"`
	Status struct {
		ObservedGeneration int64       `json:"observedGeneration"`
		Replicas           int64       `json:"replicas"`
		UpdatedReplicas    int64       `json:"updatedReplicas"`
		AvailableReplicas  int64       `json:"availableReplicas"`
		Conditions         []condition `json:"conditions"`
	} `json:"status"`
}

// settled reports whether a Deployment has the desired number of pods and all have the newest
// template. Terminating pods do not count.
func (d *deployment) settled() bool {
	return d.Status.ObservedGeneration >= d.Metadata.Generation &&
		d.Status.UpdatedReplicas == d.Spec.Replicas && d.Status.Replicas == d.Spec.Replicas
}

// function returns the container that the CRM puts a function in.
func (s *podSpec) function() *container {
	for i := range s.Containers {
		if s.Containers[i].Name == functionContainer {
			return &s.Containers[i]
		}
	}
	return &container{}
}

type podSpec struct {
	InitContainers                []container      `json:"initContainers"`
	Containers                    []container      `json:"containers"`
	TerminationGracePeriodSeconds int64            `json:"terminationGracePeriodSeconds"`
	NodeName                      string           `json:"nodeName"`
	ImagePullSecrets              []map[string]any `json:"imagePullSecrets"`
	Volumes                       []struct {
		Name  string `json:"name"`
		Claim struct {
			Name string `json:"claimName"`
		} `json:"persistentVolumeClaim"`
	} `json:"volumes"`
}

type container struct {
	Name            string `json:"name"`
	Image           string `json:"image"`
	ImagePullPolicy string `json:"imagePullPolicy"`
	Env             []struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	} `json:"env"`
	EnvFrom []map[string]any `json:"envFrom"`
	Ports   []struct {
		ContainerPort int64 `json:"containerPort"`
	} `json:"ports"`
	Resources struct {
		Requests map[string]string `json:"requests"`
		Limits   map[string]string `json:"limits"`
	} `json:"resources"`
	ReadinessProbe *probe `json:"readinessProbe"`
	Lifecycle      struct {
		PreStop map[string]any `json:"preStop"`
	} `json:"lifecycle"`
}

type probe struct {
	TCPSocket *struct {
		Port any `json:"port"`
	} `json:"tcpSocket"`
	PeriodSeconds int64 `json:"periodSeconds"`
}

type pod struct {
	Metadata metadata `json:"metadata"`
	Spec     podSpec  `json:"spec"`
	Status   struct {
		Phase             string            `json:"phase"`
		Conditions        []condition       `json:"conditions"`
		ContainerStatuses []containerStatus `json:"containerStatuses"`
	} `json:"status"`
}

// ended reports whether a pod will never run again, as after an eviction. Kubernetes keeps such a
// pod and creates another one.
func (p *pod) ended() bool { return p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded" }

func (p *pod) ready() bool {
	return !p.Metadata.deleting() && find(p.Status.Conditions, "Ready").Status == "True"
}

type containerStatus struct {
	Name         string         `json:"name"`
	RestartCount int            `json:"restartCount"`
	State        containerState `json:"state"`
	LastState    containerState `json:"lastState"`
}

type containerState struct {
	Waiting *struct {
		Reason  string `json:"reason"`
		Message string `json:"message"`
	} `json:"waiting"`
	Running *struct {
		StartedAt time.Time `json:"startedAt"`
	} `json:"running"`
	Terminated *struct {
		Reason   string `json:"reason"`
		ExitCode int    `json:"exitCode"`
	} `json:"terminated"`
}

func (n *Namespace) of(r resource) dynamic.ResourceInterface {
	return n.client.Resource(schema.GroupVersionResource(r)).Namespace(n.name)
}

// versioned is the part of an object, or of a list, that says which one it is.
type versioned struct {
	Kind     string `json:"kind"`
	Metadata struct {
		ResourceVersion string            `json:"resourceVersion"`
		Labels          map[string]string `json:"labels"`
	} `json:"metadata"`
}

// lenient reads what the library of Kubernetes reads, in a fraction of its time.
var lenient = fastjson.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

var errNotKubernetes = errors.New("the answer is no object")

// get reads one object.
func get[T any](ctx context.Context, n *Namespace, r resource, name string) (T, error) {
	var found struct {
		Kind   string `json:"kind"`
		Object T      `json:",embed"`
	}
	if err := n.read(ctx, "get", r, n.reading(r).Name(name), &found, &found.Kind); err != nil {
		return *new(T), err
	}
	return found.Object, nil
}

// list reads the objects that carry a label. It leaves out pods that have ended.
func list[T any](ctx context.Context, n *Namespace, r resource, label, value string) ([]T, error) {
	objects, err := selected[T](ctx, n, r, label+"="+value)
	return slices.DeleteFunc(objects, func(object T) bool {
		p, isPod := any(&object).(*pod)
		return isPod && p.ended()
	}), err
}

// selected reads the objects with the labels that a selector names.
func selected[T any](ctx context.Context, n *Namespace, r resource, selector string) ([]T, error) {
	var found struct {
		Kind  string `json:"kind"`
		Items []T    `json:"items"`
	}
	request := n.reading(r)
	if selector != "" {
		request.Param("labelSelector", selector)
	}
	if err := n.read(ctx, "list", r, request, &found, &found.Kind); err != nil {
		return nil, err
	}
	return found.Items, nil
}

// reading begins a request that reads objects. Units are read often, so the answers
// are decoded straight into our types. The dynamic client would parse each several times.
func (n *Namespace) reading(r resource) *rest.Request { return n.about(n.requests.Get(), r) }

func (n *Namespace) about(request *rest.Request, r resource) *rest.Request {
	root := "/apis"
	if r.Group == "" {
		root = "/api"
	}
	// The library copies each request that has no User-Agent.
	request.SetHeader("Accept", runtime.ContentTypeJSON).SetHeader("User-Agent", n.config.UserAgent)
	return request.AbsPath(root, r.Group, r.Version).Namespace(n.name).Resource(r.Resource)
}

// read sends a request and decodes its answer. kind points to the field of into that gets the kind.
// An answer without one is not from Kubernetes, and must not count as an empty list.
func (n *Namespace) read(ctx context.Context, verb string, r resource, request *rest.Request, into any, kind *string) error {
	answer := request.Do(ctx)
	if err := answer.Error(); err != nil {
		return n.failed(verb, r, err)
	}
	body, _ := answer.Raw()
	err := fastjson.Unmarshal(body, into, lenient)
	if err != nil { // the kind may follow the member that failed, or the answer may be cut off
		var head versioned
		if *kind = ""; fastjson.Unmarshal(body, &head, lenient) == nil {
			*kind = head.Kind
		}
	}
	if *kind == "" || *kind == "Status" {
		return n.failed(verb, r, cmp.Or(answer.Into(&unstructured.Unstructured{}), errNotKubernetes))
	}
	return unreadable(err)
}

func decode(from map[string]any, into any) error {
	return unreadable(runtime.DefaultUnstructuredConverter.FromUnstructured(from, into))
}

// unreadable explains the failure to decode an object, if there is one.
func unreadable(err error) error {
	if err == nil {
		return nil
	}
	return &Error{Kind: ErrInvalid, Message: "Kubernetes returned an unreadable object: " + err.Error(), Err: err}
}

// apply sets the given fields of a Deployment and owns them as manager. It changes only the version
// that the caller has seen: if the Deployment has changed since, the caller must read it again, and
// if it is gone, it is not recreated.
func (n *Namespace) apply(ctx context.Context, manager string, seen *deployment, force bool, spec map[string]any) error {
	return n.applyWith(ctx, manager, seen, force, map[string]any{}, spec)
}

// applyWith is apply with fields of the Deployment's metadata. The version that it writes counts as
// seen.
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

// sendApply applies to a Deployment, and returns its new version. The error is that of the library.
func (n *Namespace) sendApply(ctx context.Context, manager, name string, force bool, object map[string]any) (version string, err error) {
	object["apiVersion"], object["kind"] = "apps/v1", "Deployment"
	body, err := json.Marshal(object)
	if err != nil {
		return "", err
	}
	answer := n.about(n.requests.Patch(types.ApplyPatchType), deployments).Name(name).
		Param("fieldManager", manager).Param("force", strconv.FormatBool(force)).Body(body).Do(ctx)
	if err := answer.Error(); err != nil {
		return "", err
	}
	var written versioned
	body, _ = answer.Raw()
	if err := fastjson.Unmarshal(body, &written, lenient); err != nil || written.Kind == "" {
		return "", errNotKubernetes
	}
	return written.Metadata.ResourceVersion, nil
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
