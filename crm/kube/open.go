package kube

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/shell"
)

// Config describes where a CRM creates its units.
type Config struct {
	// Kubeconfig is a file name. If it is empty, this program must run in the cluster and uses its
	// pod's service account.
	Kubeconfig string
	// Context is the kubeconfig context to use. If it is empty, the file's current context is used.
	Context string
	// Namespace is the CRM's namespace. If it is empty, the namespace of the context or of this program's pod is used.
	Namespace string
	// Dial opens the connections to the API server. If it is nil, they use the machine's network.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// NoProxy ignores the proxy that the environment variables name. At a site, that proxy is meant for reaching the
	// control plane, not the local API server.
	NoProxy bool
	// Site, if not nil, is the agent through which the API server is reached. Of the other fields, only Namespace
	// applies then.
	Site *tunnel.Site
	// GuardImage returns the image for the guard (our sidecar in a data grid's pod) in a cluster that is not reached
	// through an agent, or "". It may be nil.
	GuardImage func() string
}

// Namespace is a client for the Kubernetes namespace of one CRM. It is safe for concurrent use.
type Namespace struct {
	name   string
	client dynamic.Interface
	// requests is the REST client underneath client. Reads use it directly.
	requests rest.Interface
	// raw is the REST client for responses that are not Kubernetes objects, such as logs. Its requests have no timeout
	// except their contexts.
	raw   rest.Interface
	close func()
	// config is used to open port-forwards, which don't go through the REST clients.
	config *rest.Config
	links  links
	// guardImage is Config.GuardImage.
	guardImage func() string
	// hasDisks caches a successful result of checkRelease, which means that the cluster's data grids are new enough to
	// write to disk.
	hasDisks    recent[struct{}]
	isOpenShift recent[bool]
	waits       waits
}

const (
	// callTimeout limits one request, so that a hanging server cannot block a caller whose context
	// has no deadline.
	callTimeout = 15 * time.Second
	// These are the client-side rate limits. Checking a unit takes three requests, and one namespace may have hundreds
	// of units.
	requestsPerSecond, requestBurst = 50, 100

	podNamespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
)

// ErrNoCredentials means that there is no kubeconfig and this program does not run in Kubernetes.
var ErrNoCredentials = errors.New("this program does not run in Kubernetes: a kubeconfig is needed")

// Open loads the credentials and sends no request. Tokens and certificates in separate files are
// reloaded when they are renewed.
func Open(cfg Config) (*Namespace, error) { return open(cfg, callTimeout) }

// Connect returns a dynamic client for all kinds and namespaces, the namespace of the credentials, and a function that
// closes the client. Its requests have no timeout except their contexts, because watches are long-lived.
func Connect(cfg Config) (calls dynamic.Interface, namespace string, done func(), err error) {
	n, err := open(cfg, 0)
	if err != nil {
		return nil, "", nil, err
	}
	return n.client, n.name, n.close, nil
}

func open(cfg Config, timeout time.Duration) (*Namespace, error) {
	config, name, err := access(cfg)
	if err != nil {
		return nil, err
	}
	config.UserAgent = "oprc-pm"
	config.Timeout, config.Dial = timeout, cfg.Dial
	if cfg.NoProxy && config.Proxy == nil {
		config.Proxy = http.ProxyURL(nil)
	}
	config.QPS, config.Burst = requestsPerSecond, requestBurst
	// Discard the API server's warnings, which client-go would print on standard error.
	config.WarningHandlerWithContext = rest.NoWarnings{}
	if config.Proxy == nil && strings.HasPrefix(config.Host, "http://") {
		// Setting Proxy makes client-go create a separate transport for this cluster. Otherwise all clusters without
		// TLS would share the default transport, which keeps too few connections open.
		config.Proxy = http.ProxyFromEnvironment
		config.Wrap(closeIdleSoon)
	}
	if config.ExecProvider != nil {
		config.Wrap(notePassing)
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("use the credentials for Kubernetes: %w", err)
	}
	if config.ExecProvider != nil {
		client.Transport = boundPlugin(config.ExecProvider.Command, client.Transport)
	}
	requests, err := rest.UnversionedRESTClientForConfigAndClient(dynamic.ConfigFor(config), client)
	if err != nil {
		return nil, fmt.Errorf("use the address of Kubernetes: %w", err)
	}
	raw, err := rest.UnversionedRESTClientForConfigAndClient(dynamic.ConfigFor(config), &http.Client{Transport: client.Transport})
	if err != nil {
		return nil, fmt.Errorf("use the address of Kubernetes: %w", err)
	}
	return &Namespace{
		name: name, client: dynamic.New(requests), requests: requests, raw: raw, config: config, guardImage: cfg.GuardImage,
		close: func() { utilnet.CloseIdleConnectionsFor(client.Transport) },
	}, nil
}

// closeIdleSoon shortens a transport's idle timeout. With HTTP/1.1, each concurrent request leaves an idle connection
// behind.
func closeIdleSoon(through http.RoundTripper) http.RoundTripper {
	if t, is := through.(*http.Transport); is {
		t.IdleConnTimeout = 5 * time.Second
	}
	return through
}

// proxyOf returns the proxy function that client-go would use for config.
func proxyOf(config *rest.Config) func(*http.Request) (*url.URL, error) {
	if config.Proxy != nil {
		return config.Proxy
	}
	return utilnet.NewProxierWithNoProxyCIDR(http.ProxyFromEnvironment)
}

// Close drops idle connections. Calls in flight continue.
func (n *Namespace) Close() {
	n.links.close()
	n.close()
}

// access returns how to reach the API server, and the namespace.
func access(cfg Config) (*rest.Config, string, error) {
	if cfg.Site != nil {
		return siteAccess(*cfg.Site), cfg.Namespace, nil
	}
	if cfg.Kubeconfig == "" {
		return podAccess(cfg)
	}
	rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: cfg.Kubeconfig}
	file, err := rules.Load()
	var unreadable *fs.PathError
	switch {
	case errors.As(err, &unreadable):
		return nil, "", fmt.Errorf("read the kubeconfig: %w", unreadable)
	case err != nil:
		// Don't wrap client-go's error: it would quote the file, including its keys and tokens.
		return nil, "", fmt.Errorf("%s is not a valid kubeconfig: kubectl --kubeconfig %s config view shows why", cfg.Kubeconfig, shell.Quote(cfg.Kubeconfig))
	}
	// Don't use client-go's deferred loader. If the file is empty, it would fall back to the pod's service account, and
	// so to a different cluster.
	overrides := &clientcmd.ConfigOverrides{}
	overrides.Context.Namespace = cfg.Namespace
	loader := clientcmd.NewNonInteractiveClientConfig(*file, cfg.Context, overrides, rules)
	config, err := loader.ClientConfig()
	if err != nil {
		return nil, "", fmt.Errorf("use kubeconfig %s: %w", cfg.Kubeconfig, err)
	}
	name, _, err := loader.Namespace()
	if err != nil {
		return nil, "", fmt.Errorf("use kubeconfig %s: %w", cfg.Kubeconfig, err)
	}
	return config, name, nil
}

func podAccess(cfg Config) (*rest.Config, string, error) {
	if cfg.Context != "" {
		return nil, "", errors.New("a context needs a kubeconfig")
	}
	config, err := rest.InClusterConfig()
	if errors.Is(err, rest.ErrNotInCluster) {
		return nil, "", ErrNoCredentials
	}
	if err != nil {
		return nil, "", fmt.Errorf("use the pod's service account: %w", err)
	}
	if cfg.Namespace != "" {
		return config, cfg.Namespace, nil
	}
	own, err := os.ReadFile(podNamespaceFile)
	if err != nil {
		return nil, "", fmt.Errorf("find the pod's own namespace: %w", err)
	}
	return config, strings.TrimSpace(string(own)), nil
}

// PodNamespace returns the namespace of the pod that this program runs in. It returns "" if the
// program does not run in a pod with access to Kubernetes.
func PodNamespace() string {
	if _, err := rest.InClusterConfig(); err != nil {
		return ""
	}
	own, err := os.ReadFile(podNamespaceFile)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(own))
}
