package gitops

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
)

// RemoveFinalizers removes this controller's finalizer from resources that are being deleted. It is for when the
// controller no longer runs, so that they would wait forever. The packages, deployments and clusters that they describe
// stay in the control plane. An empty namespace means all namespaces. It calls released for each resource.
func RemoveFinalizers(ctx context.Context, kubernetes dynamic.Interface, namespace string, released func(kind, namespace, name string)) error {
	for _, kind := range kinds {
		resources := kubernetes.Resource(resourceOf(kind))
		next := ""
		for {
			list, err := resources.Namespace(namespace).List(ctx, metav1.ListOptions{Limit: 500, Continue: next})
			if apierrors.IsNotFound(err) {
				break // an unknown kind has no resources
			}
			if err != nil {
				return fmt.Errorf("list the resources: %w", err)
			}
			for i := range list.Items {
				o := &list.Items[i]
				if o.GetDeletionTimestamp() == nil {
					continue
				}
				if _, err := setFinalizer(ctx, resources.Namespace(o.GetNamespace()), o, false); err != nil {
					return fmt.Errorf("%s %s/%s: %w", kind, o.GetNamespace(), o.GetName(), err)
				}
				released(kind, o.GetNamespace(), o.GetName())
			}
			if next = list.GetContinue(); next == "" {
				break
			}
		}
	}
	return nil
}
