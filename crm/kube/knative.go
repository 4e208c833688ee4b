package kube

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/oprc/oprc-pm/model"
)

// If a cluster has Knative, the CRM may run functions as Knative services instead of Deployments, under the same names.
// Knative keeps old pods until new ones are ready, and an idle function may have no pods.
var knativeServices = resource{Group: "serving.knative.dev", Version: "v1", Resource: "services"}

type knativeService struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		Template struct {
			Spec podSpec `json:"spec"`
		} `json:"template"`
	} `json:"spec"`
	Status struct {
		ObservedGeneration int64       `json:"observedGeneration"`
		LatestCreated      string      `json:"latestCreatedRevisionName"`
		LatestReady        string      `json:"latestReadyRevisionName"`
		Conditions         []condition `json:"conditions"`
	} `json:"status"`
}

// knative reads the unit's Knative services. It returns none if Knative is not installed.
func (n *Namespace) knative(ctx context.Context, base string) ([]knativeService, error) {
	services, err := list[knativeService](ctx, n, knativeServices, ownerLabel, base)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return services, err
}

// deploymentTemplates are the names of the CRM's templates that run functions in Deployments.
var deploymentTemplates = []string{"k8s_deployment", "deployment", "k8s", "dev", "edge"}

// refuseKnative returns an error if the CRM might run the functions of a new unit on Knative, where we can't give them
// secrets. We must check in advance: by the time the CRM's choice is visible, the pods are already starting without
// their secrets.
func (n *Namespace) refuseKnative(ctx context.Context, planned *model.DeploymentUnit) error {
	if slices.Contains(deploymentTemplates, planned.SelectedTemplate) {
		return nil
	}
	_, err := list[knativeService](ctx, n, knativeServices, ownerLabel, baseName(runtimeName(planned.ID)))
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return err
	}
	return invalid("functions on Knative cannot get secrets; to run them in Deployments, set env_templates: {%s: k8s_deployment}", planned.TargetCluster)
}

func (s *knativeService) current(f model.FunctionDeploymentSpec) bool {
	return !f.HasSecrets() && s.Spec.Template.Spec.function().runs(f) && s.Status.ObservedGeneration >= s.Metadata.Generation &&
		s.Status.LatestReady == s.Status.LatestCreated && find(s.Status.Conditions, "Ready").Status == "True"
}

// trouble returns Knative's explanation of why a service does not become ready.
func (s *knativeService) trouble() Trouble {
	if ready := find(s.Status.Conditions, "Ready"); ready.Status == "False" {
		return troubled(model.ReasonNeverReady, ready.Message)
	}
	return Trouble{}
}
