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
	// Context of the kubeconfig; empty for its current one.
	Context string
	// Namespace of the CRM; empty for the one of the context or of the pod.
	Namespace string
	// Dial opens the connections to the API server. If it is nil, they use the machine's network.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// NoProxy ignores the environment's proxy. At a site, that is the way to the control plane.
	NoProxy bool
	// Site, if not nil, is the agent through which the API server is reached. Only Namespace applies then.
	Site *tunnel.Site
	// GuardImage returns the image for guards in a cluster without a Site, or "". It may be nil.
	GuardImage func() string
}

// Namespace is the namespace of one CRM. It is safe for concurrent use.
type Namespace struct {
	name   string
	client dynamic.Interface
	// requests is what client sends its requests with. Reads use it directly.
	requests rest.Interface
	// raw is for responses that are not objects. Its requests have no timeout except their
	// contexts.
	raw   rest.Interface
	close func()
	// config is for connections to pods, which are not requests.
	config *rest.Config
	links  links
	// guardImage is Config.GuardImage.
	guardImage func() string
	// hasDisks is the success of checkRelease.
	hasDisks    recent[struct{}]
	isOpenShift recent[bool]
	waits       waits
}

const (
	// callTimeout limits one request, so that a hanging server cannot block a caller whose context
	// has no deadline.
	callTimeout = 15 * time.Second
	// Checking a unit takes three requests, and one namespace may have hundreds of units.
	requestsPerSecond, requestBurst = 50, 100

	podNamespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
)

// ErrNoCredentials means that there is no kubeconfig and this program does not run in Kubernetes.
var ErrNoCredentials = errors.New("this program does not run in Kubernetes: a kubeconfig is needed")

// Open loads the credentials and sends no request. Tokens and certificates in separate files are
// reloaded when they are renewed.
func Open(cfg Config) (*Namespace, error) { return open(cfg, callTimeout) }

// Connect returns a client for all kinds and namespaces, and the namespace of the credentials. Its
// requests have no timeout except their contexts, because watches are long-lived.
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
	// The library would print them on standard error.
	config.WarningHandlerWithContext = rest.NoWarnings{}
	if config.Proxy == nil && strings.HasPrefix(config.Host, "http://") {
		// Naming the proxy gives the cluster connections of its own. Without TLS all clusters would
		// share the default transport, which keeps too few open.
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

// closeIdleSoon is for HTTP/1.1, where each concurrent request leaves a connection behind.
func closeIdleSoon(through http.RoundTripper) http.RoundTripper {
	if t, is := through.(*http.Transport); is {
		t.IdleConnTimeout = 5 * time.Second
	}
	return through
}

// proxyOf returns the proxy that the library would use.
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
		// The library's error would quote the file, including its keys and tokens.
		return nil, "", fmt.Errorf("%s is not a valid kubeconfig: kubectl --kubeconfig %s config view shows why", cfg.Kubeconfig, shell.Quote(cfg.Kubeconfig))
	}
	// If the file is empty, the library's deferred loader would fall back to the pod's account, and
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
