package crm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/model"
)

// ReasonNoKubernetes is the reason for a healthy cluster whose units cannot be changed in place,
// because this node has no access to its Kubernetes or lacks permissions there.
const ReasonNoKubernetes = "NoKubernetes"

// kubeconfigName is the file in a cluster's secrets folder that holds the credentials for its
// Kubernetes.
const kubeconfigName = "kubeconfig"

// kubeconfig returns the path of the cluster's kubeconfig, which may not exist. It returns "" if
// the settings name none.
func (c ClusterConfig) kubeconfig() string {
	switch {
	case c.Kubernetes != nil && c.Kubernetes.Kubeconfig != "":
		return c.Kubernetes.Kubeconfig
	case c.SecretsDir != "":
		return filepath.Join(c.SecretsDir, kubeconfigName)
	}
	return ""
}

// openKubernetes loads this node's credentials for the cluster's Kubernetes: the kubeconfig, or
// else the credentials of the node's pod. It sends no request.
func (c ClusterConfig) openKubernetes(access KubernetesConfig) (*kube.Namespace, error) {
	path := c.kubeconfig()
	if access.Kubeconfig == "" {
		content, err := secretfile.New(path).ReadOptional()
		if err != nil {
			return nil, fmt.Errorf("read the kubeconfig: %w", err)
		}
		if content != nil {
			access.Kubeconfig = path
		}
	}
	var dial func(context.Context, string, string) (net.Conn, error)
	if c.Dialer != nil {
		dial = c.Dialer.DialContext
	}
	namespace, err := kube.Open(kube.Config{
		Kubeconfig: access.Kubeconfig, Context: access.Context, Namespace: access.Namespace, Dial: dial,
		Site: c.site(), GuardImage: cmp.Or(c.Sites, &SiteAccess{}).AgentImage,
	})
	if errors.Is(err, kube.ErrNoCredentials) {
		return nil, fmt.Errorf("%s (oprc-pm clusters access %s shows how to create it)", c.wantedFile(), c.Name)
	}
	return namespace, err
}

// wantedFile returns a message that says where this node expects the missing kubeconfig.
func (c ClusterConfig) wantedFile() string {
	if path := c.kubeconfig(); path != "" {
		return "each node needs a kubeconfig in " + path
	}
	return "each node needs the setting crm.secrets_dir and, below that folder, a kubeconfig in " + filepath.Join(c.Name, kubeconfigName)
}

// detectingClient is the client for a cluster with no configured access to Kubernetes. It tries to
// detect such access on every health check.
type detectingClient struct {
	*GRPCClient
	access accessCheck
}

// Health implements Client.
func (c *detectingClient) Health(ctx context.Context) (model.ClusterHealth, error) {
	health, err := c.GRPCClient.Health(ctx)
	if err != nil {
		return health, err
	}
	access := c.access.result(ctx, func(ctx context.Context) accessResult {
		return c.cfg.findKubernetes(ctx, net.DefaultResolver.LookupHost)
	})
	health.InPlace = access.found != nil
	access.addTo(&health)
	return health, nil
}

// Close ends the detection, and closes the connections to the CRM.
func (c *detectingClient) Close() {
	c.access.close()
	c.GRPCClient.Close()
}

// DetectedKubernetes returns the Kubernetes access that client has detected automatically, or nil if it has detected
// none.
func DetectedKubernetes(client Client) *model.ClusterKubernetes {
	if seeking, is := client.(*detectingClient); is {
		return seeking.access.newest().found
	}
	return nil
}

// findKubernetes looks for access to the cluster's Kubernetes if the settings configure none. It tries the kubeconfig
// in the cluster's secrets folder. Without that file, and if the CRM is a Service in the Kubernetes where this node
// runs, it tries the credentials of this node's pod. The access counts only if it has all required permissions.
func (c ClusterConfig) findKubernetes(ctx context.Context, lookup lookup) accessResult {
	content, err := secretfile.New(c.kubeconfig()).ReadOptional()
	if err != nil {
		return accessResult{lack: noChangeInPlace + "read the kubeconfig: " + err.Error()}
	}
	var access KubernetesConfig
	if content == nil {
		own := kube.PodNamespace()
		if own != "" {
			access.Namespace = serviceNamespace(ctx, c.BaseURL, own, lookup)
		}
		if access.Namespace == "" {
			return accessResult{lack: noChangeInPlace + fmt.Sprintf("%s (oprc-pm clusters access %s shows how to create it)", c.wantedFile(), c.Name)}
		}
	}
	namespace, err := c.openKubernetes(access)
	if err != nil {
		return accessResult{lack: noChangeInPlace + err.Error()}
	}
	defer namespace.Close()
	return checkRights(ctx, c.Name, namespace)
}

// checkRights asks whether the credentials have all permissions. If not, it says how to grant them.
func checkRights(ctx context.Context, cluster string, namespace *kube.Namespace) accessResult {
	missing, err := namespace.MissingPermissions(ctx)
	switch {
	case err != nil:
		return accessResult{lack: noChangeInPlace + err.Error(), unknown: errors.Is(err, kube.ErrTemporary)}
	case len(missing) == 0:
		return accessResult{found: &model.ClusterKubernetes{Namespace: namespace.Name()}}
	}
	const most = 3
	if more := len(missing) - most; more > 0 {
		missing = append(missing[:most:most], fmt.Sprintf("%d more", more))
	}
	return accessResult{lack: noChangeInPlace + fmt.Sprintf("rights are missing in namespace %s (%s); to grant them, run %s",
		namespace.Name(), strings.Join(missing, ", "), grantCommand(ctx, cluster, namespace))}
}

// grantCommand returns the command that grants this node all permissions that it needs in a
// namespace.
func grantCommand(ctx context.Context, cluster string, namespace *kube.Namespace) string {
	command := "oprc-pm clusters access " + cluster + " --namespace " + namespace.Name()
	if account := namespace.ServiceAccount(ctx); account != "" {
		command += " --service-account " + account
	}
	return command + " | kubectl apply -f -"
}

// lookup finds the addresses of a host.
type lookup func(ctx context.Context, host string) ([]string, error)

// serviceNamespace returns the namespace of the Service that a URL points to, or "" if the URL points to no Service of
// the Kubernetes where this node runs. own is the namespace of this node's pod. The host is resolved, because its name
// alone is ambiguous: crm.dev may be a Service or an internet host.
func serviceNamespace(ctx context.Context, baseURL, own string, lookup lookup) string {
	service, namespace := ServiceOf(baseURL)
	if service == "" {
		return ""
	}
	namespace = cmp.Or(namespace, own)
	beside, err := lookup(ctx, service+"."+namespace+".svc")
	if err != nil {
		return ""
	}
	base, err := url.Parse(baseURL)
	if err != nil {
		return ""
	}
	there, err := lookup(ctx, base.Hostname())
	if err != nil || !slices.ContainsFunc(there, func(address string) bool { return slices.Contains(beside, address) }) {
		return ""
	}
	return namespace
}

// ServiceOf parses a URL's host as a Kubernetes Service: NAME, NAME.NAMESPACE, or
// NAME.NAMESPACE.svc and a domain. It returns empty strings for any other form.
func ServiceOf(baseURL string) (name, namespace string) {
	base, err := url.Parse(baseURL)
	if err != nil || net.ParseIP(base.Hostname()) != nil {
		return "", ""
	}
	labels := strings.Split(base.Hostname(), ".")
	switch {
	case len(labels) == 1:
		return labels[0], ""
	case len(labels) == 2, labels[2] == "svc":
		return labels[0], labels[1]
	}
	return "", ""
}
