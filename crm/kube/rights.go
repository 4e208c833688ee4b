package kube

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Any authenticated client may use these two resources to check its permissions and its identity.
var (
	accessReviews = resource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}
	selfReviews   = resource{Group: "authentication.k8s.io", Version: "v1", Resource: "selfsubjectreviews"}
)

// Name returns the name of the namespace.
func (n *Namespace) Name() string { return n.name }

// MissingPermissions returns the required Rules that the credentials lack, as VERB RESOURCE. It sends the first access
// review alone, which opens the connection, and then the others in parallel.
func (n *Namespace) MissingPermissions(ctx context.Context) ([]string, error) {
	var rights []map[string]any
	var names []string
	for _, rule := range Rules() {
		name, part, _ := strings.Cut(rule.Resource, "/")
		for _, verb := range rule.Verbs {
			if !rule.Optional {
				rights = append(rights, map[string]any{"namespace": n.name, "verb": verb, "group": rule.Group, "resource": name, "subresource": part})
				names = append(names, verb+" "+rule.Resource)
			}
		}
	}
	ask := func(i int) error {
		answer, err := n.review(ctx, accessReviews, "SelfSubjectAccessReview", map[string]any{"resourceAttributes": rights[i]})
		if allowed, _, _ := unstructured.NestedBool(answer, "status", "allowed"); allowed {
			names[i] = ""
		}
		return err
	}
	if err := ask(0); err != nil {
		return nil, err
	}
	var asking errgroup.Group
	for i := 1; i < len(rights); i++ {
		asking.Go(func() error { return ask(i) })
	}
	if err := asking.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" }), nil
}

// ServiceAccount returns the service account of the credentials, as NAMESPACE/NAME. It returns ""
// if the identity is unknown or is not a service account.
func (n *Namespace) ServiceAccount(ctx context.Context) string {
	answer, err := n.review(ctx, selfReviews, "SelfSubjectReview", nil)
	if err != nil {
		return "" // requires Kubernetes 1.28 or later
	}
	user, _, _ := unstructured.NestedString(answer, "status", "userInfo", "username")
	account, is := strings.CutPrefix(user, "system:serviceaccount:")
	if !is {
		return ""
	}
	return strings.Replace(account, ":", "/", 1)
}

// review sends the API server a query in the form of an object, which the server does not store.
func (n *Namespace) review(ctx context.Context, r resource, kind string, spec map[string]any) (map[string]any, error) {
	question := map[string]any{"apiVersion": r.Group + "/" + r.Version, "kind": kind}
	if spec != nil {
		question["spec"] = spec
	}
	answer, err := n.client.Resource(schema.GroupVersionResource(r)).Create(ctx, &unstructured.Unstructured{Object: question}, metav1.CreateOptions{})
	if err != nil {
		return nil, n.failed("create", r, err)
	}
	return answer.Object, nil
}
