package kube

import (
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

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

// name returns the resource's name as error messages and RBAC rules spell it.
func (r resource) name() string {
	if r.Group == "" || r.Group == "apps" {
		return r.Resource
	}
	return r.Resource + "." + r.Group
}

// ownerLabel is on all objects that the CRM creates for a ClassRuntime (its custom resource for a unit), and holds the
// ClassRuntime's name.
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
		Selector struct {
			MatchLabels map[string]string `json:"matchLabels"`
		} `json:"selector"`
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

// named returns a container or an init container, or nil.
func (s *podSpec) named(name string) *container {
	for _, list := range [][]container{s.Containers, s.InitContainers} {
		for i := range list {
			if list[i].Name == name {
				return &list[i]
			}
		}
	}
	return nil
}

type podSpec struct {
	InitContainers                []container      `json:"initContainers"`
	Containers                    []container      `json:"containers"`
	TerminationGracePeriodSeconds int64            `json:"terminationGracePeriodSeconds"`
	NodeName                      string           `json:"nodeName"`
	PriorityClassName             string           `json:"priorityClassName"`
	ImagePullSecrets              []map[string]any `json:"imagePullSecrets"`
	SecurityContext               securityContext  `json:"securityContext"`
	Volumes                       []struct {
		Name  string `json:"name"`
		Claim struct {
			Name string `json:"claimName"`
		} `json:"persistentVolumeClaim"`
	} `json:"volumes"`
}

type securityContext struct {
	RunAsUser *int64 `json:"runAsUser"`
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
	SecurityContext securityContext `json:"securityContext"`
	ReadinessProbe  *probe          `json:"readinessProbe"`
	Lifecycle       struct {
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
		Phase                 string            `json:"phase"`
		Conditions            []condition       `json:"conditions"`
		Message               string            `json:"message"`
		ContainerStatuses     []containerStatus `json:"containerStatuses"`
		InitContainerStatuses []containerStatus `json:"initContainerStatuses"`
	} `json:"status"`
	// evictedFor is "disk" or "memory" if the pod waits for a machine that is short of that resource. noteEviction sets
	// it.
	evictedFor string
}

// ended reports whether a pod will never run again, as after an eviction. Kubernetes keeps such a
// pod and creates another one.
func (p *pod) ended() bool { return p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded" }

// ready reports whether a pod is Ready and not terminating. A data grid's pod also counts as ready if only its guard
// (our sidecar container) is not ready, because the data grid serves without the guard.
func (p *pod) ready() bool {
	guard := p.statusOf(guardContainer)
	lacksOnlyGuard := guard.Name != "" && !guard.Ready && p.statusOf(gridContainer).Ready
	return !p.Metadata.deleting() && (find(p.Status.Conditions, "Ready").Status == "True" || lacksOnlyGuard)
}

// statusOf returns the status of a container, or the zero value.
func (p *pod) statusOf(name string) containerStatus {
	for _, c := range p.Status.ContainerStatuses {
		if c.Name == name {
			return c
		}
	}
	return containerStatus{}
}

type containerStatus struct {
	Name         string         `json:"name"`
	Ready        bool           `json:"ready"`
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
