package hub

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The reasons of the events that the hub records about agents.
const (
	// EventRefused means that an agent was refused although it has a valid token.
	EventRefused = "AgentRefused"
	// EventConnected means that an agent has connected for the first time since its start, or with a new token.
	EventConnected = "AgentConnected"
	// EventKubernetesFails means that an agent opens no tunnel, because it can't read its Kubernetes.
	EventKubernetesFails = "KubernetesFails"
)

// word matches the valid values for the fields of a Hello that are stored. notText matches the characters that are
// removed from the error message in a Hello.
var word, notText = regexp.MustCompile(`^[!-~]{1,100}$`), regexp.MustCompile(`[^ -~]+`)

// Admission is the result of a successful Admit. Pass it to ServeTunnel to open the agent's tunnel.
type Admission struct {
	cluster, tunnel, namespace string
	// authorities is a digest of the CA certificates that the agent has confirmed storing. It is copied from the site's
	// record in the store.
	authorities string
	// version is the release of the agent.
	version string
}

// siteLimiters holds the rate limiters that keep one site from causing too many writes to the store: for connections,
// for events about refusals, and for events about agent starts. An agent's own backoff keeps it below the limit for
// connections.
type siteLimiters struct{ connections, refusals, starts *rate.Limiter }

func (h *Hub) limitersOf(cluster string) *siteLimiters {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.limiters[cluster] == nil {
		h.limiters[cluster] = &siteLimiters{rate.NewLimiter(rate.Every(5*time.Second), 20), rate.NewLimiter(rate.Every(time.Hour), 1), rate.NewLimiter(rate.Every(time.Hour), 5)}
	}
	return h.limiters[cluster]
}

// connectRequest is an agent's request to connect, with what the store says about its cluster.
type connectRequest struct {
	tunnel.Hello
	site    storage.Site
	cluster model.Cluster
	// usesNewToken means that the agent presents, for the first time, the token that the command "oprc-pm clusters
	// join" has last issued for its cluster.
	usesNewToken bool
	// inWrongNamespace means that the cluster has units, and that they run in a different namespace than the agent.
	inWrongNamespace bool
	// occupant is another site whose units run in the agent's namespace, or "".
	occupant string
}

// Admit decides whether an agent may connect, and records that this node holds its tunnel. tokenHash is the
// SHA-256 of its token, in hexadecimal. Errors are *model.Error.
func (h *Hub) Admit(ctx context.Context, hello tunnel.Hello, tokenHash string) (Admission, error) {
	a, err := h.authenticate(ctx, hello, tokenHash)
	if err != nil {
		return Admission{}, err
	}
	if slices.ContainsFunc([]string{a.Version, a.ProcessID, a.Namespace, a.NamespaceUID}, func(text string) bool { return !word.MatchString(text) }) {
		return Admission{}, model.Errorf(model.CodeInvalid, "header %s needs a version, a process, a namespace and its uid", tunnel.HelloHeader)
	}
	if why := h.refusalReason(ctx, &a); why != "" {
		h.recordEvent(ctx, h.limitersOf(a.Cluster).refusals, model.Event{Type: model.EventWarning, Name: a.Cluster, Reason: EventRefused, Message: why})
		return Admission{}, model.Errorf(model.CodeConflict, "%s", why)
	}
	if err := h.useAgent(ctx, a.cluster, a.Namespace); err != nil {
		return Admission{}, err
	}
	site := a.site
	if a.usesNewToken && site.Replace {
		site.Replaced, site.Restore = time.Now().UnixMilli(), site.NextRestore
	}
	if a.usesNewToken {
		site.Token, site.NextToken, site.Replace = tokenHash, "", false
		site.ByOperator, site.NextByOperator = site.NextByOperator, false
		site.NextRestore = nil
	}
	site.Namespace, site.NamespaceUID, site.Process, site.Version, site.Trouble = a.Namespace, a.NamespaceUID, a.ProcessID, a.Version, ""
	site.Tunnel, site.ConnectedAt, site.Node = rand.Text(), time.Now().UTC(), h.deps.Node
	if err := h.store(ctx, a.Cluster, site); err != nil {
		return Admission{}, err
	}
	if a.usesNewToken || a.ProcessID != a.site.Process {
		message := fmt.Sprintf("a new agent of release %s has connected from namespace %s", a.Version, a.Namespace)
		h.recordEvent(ctx, h.limitersOf(a.Cluster).starts, model.Event{Type: model.EventNormal, Name: a.Cluster, Reason: EventConnected, Message: message})
	}
	return Admission{a.Cluster, site.Tunnel, a.Namespace, site.Authorities, a.Version}, nil
}

// HandleReport serves an agent that connects with tunnel.ReportProtocol. It checks the token, and records why the agent
// can't read its Kubernetes, if the agent reports that.
func (h *Hub) HandleReport(ctx context.Context, hello tunnel.Hello, tokenHash string) error {
	a, err := h.authenticate(ctx, hello, tokenHash)
	trouble := fmt.Sprintf("%.200s", notText.ReplaceAllString(hello.KubernetesError, " "))
	if err != nil || trouble == "" || trouble == a.site.Trouble {
		return err
	}
	a.site.Trouble = trouble
	h.recordEvent(ctx, h.limitersOf(a.Cluster).refusals, model.Event{
		Type: model.EventWarning, Name: a.Cluster, Reason: EventKubernetesFails, Message: "the agent runs, but can't read its Kubernetes: " + trouble,
	})
	return h.store(ctx, a.Cluster, a.site)
}

func (h *Hub) authenticate(ctx context.Context, hello tunnel.Hello, tokenHash string) (connectRequest, error) {
	a := connectRequest{Hello: hello}
	if _, err := h.deps.Store.View(ctx, storage.ReadOptions{}, func(r storage.Reader) error { return a.read(r, tokenHash, h.deps.RuntimeName) }); err != nil {
		return a, err
	}
	if !h.limitersOf(a.Cluster).connections.Allow() {
		return a, model.Errorf(model.CodeThrottled, "the agent of cluster %s connects too often", a.Cluster)
	}
	return a, nil
}

func (a *connectRequest) read(r storage.Reader, tokenHash string, runtimeName func(string) string) (err error) {
	if a.site, err = storage.ReadSite(r, a.Cluster); err != nil {
		return err
	}
	document, err := r.Get(storage.ClusterKey(a.Cluster))
	if err != nil {
		return err
	}
	if a.usesNewToken = tokenHash == a.site.NextToken; document == nil || !a.usesNewToken && tokenHash != a.site.Token {
		return model.Errorf(model.CodeUnauthenticated, "the token is not that of this cluster's agent, or it was revoked or replaced: run oprc-pm clusters join again")
	}
	if a.cluster, err = model.ParseCluster(document); err != nil || a.NamespaceUID == a.site.NamespaceUID {
		return err
	}
	if a.occupant, err = a.findOccupant(r, runtimeName); err != nil {
		return err
	}
	// If the cluster has been reached directly so far, without an agent, no namespace UID is stored for it. In that
	// case, the agent is in the right namespace if one of the cluster's units runs there.
	has, here, err := a.findUnits(r, a.Cluster, runtimeName)
	a.inWrongNamespace = has && (a.site.NamespaceUID != "" || !here)
	return err
}

// findUnits reports whether a cluster has deployed units, and whether one of them runs in the agent's namespace.
func (a *connectRequest) findUnits(r storage.Reader, cluster string, runtimeName func(string) string) (has, here bool, _ error) {
	err := storage.UnitsOnCluster(r, cluster, func(deployment, id string) (bool, error) {
		document, err := r.Get(storage.UnitKey(deployment, cluster, id))
		if err != nil {
			return false, err
		}
		unit, err := model.ParseUnit(document)
		if err != nil || unit.CRMID == "" {
			return true, err
		}
		has, here = true, slices.Contains(a.Units, runtimeName(unit.CRMID))
		return !here, nil
	})
	return has, here, err
}

// findOccupant returns another site whose units run in the agent's namespace, or "". Sites that were cloned from one
// disk image have the same namespace UID, so it also compares the units.
func (a *connectRequest) findOccupant(r storage.Reader, runtimeName func(string) string) (string, error) {
	if len(a.Units) == 0 {
		return "", nil
	}
	others, err := storage.SiteNames(r)
	if err != nil {
		return "", err
	}
	for _, other := range others {
		site, err := storage.ReadSite(r, other)
		if err != nil {
			return "", err
		}
		if site.NamespaceUID != a.NamespaceUID {
			continue
		}
		if _, here, err := a.findUnits(r, other, runtimeName); here || err != nil {
			return other, err
		}
	}
	return "", nil
}

// refusalReason returns why an agent with a valid token must be refused, or "".
func (h *Hub) refusalReason(ctx context.Context, a *connectRequest) string {
	switch {
	case !a.usesNewToken && !model.IsSiteURL(a.cluster.BaseURL):
		return fmt.Sprintf("an apply or a restore has connected cluster %s directly again; to admit its agent, set its base_url to %s", a.Cluster, model.SiteURL(a.Cluster))
	case a.inWrongNamespace && (!a.usesNewToken || !a.site.Replace):
		return fmt.Sprintf("the agent runs in another namespace or Kubernetes than the units of cluster %[1]s; "+
			"if that place replaces the old one, run oprc-pm clusters join %[1]s --replace", a.Cluster)
	case a.occupant != "" && (!a.usesNewToken || !a.site.Replace):
		return fmt.Sprintf("the agent's namespace runs the units of cluster %[1]s; to connect that site, run oprc-pm clusters join %[1]s", a.occupant)
	case !a.usesNewToken && a.ProcessID != a.site.Process && h.answers(ctx, a.Cluster):
		return fmt.Sprintf("another agent is connected with the token of cluster %s; was a disk cloned, or were the manifests applied twice?", a.Cluster)
	}
	return ""
}

// answers reports whether the connected agent of a cluster answers a ping.
func (h *Hub) answers(ctx context.Context, cluster string) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return tunnel.Site{Cluster: cluster, Transport: h}.DoJSON(ctx, http.MethodGet, tunnel.PingPath, nil, nil) == nil
}

// recordEvent fills in and stores an event about the cluster event.Name, unless the limiter forbids that.
func (h *Hub) recordEvent(ctx context.Context, limiter *rate.Limiter, event model.Event) {
	if !limiter.Allow() {
		return
	}
	event.At, event.Kind, event.Cluster = time.Now().UTC(), model.EventAboutCluster, event.Name
	if _, err := h.deps.Store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{event}}}); err != nil {
		h.deps.Logger.Warn("cannot record an event about an agent", "cluster", event.Name, "message", event.Message, "err", err)
	}
}

// useAgent updates a cluster's document so that the cluster is reached through its agent, unless it is already.
func (h *Hub) useAgent(ctx context.Context, c model.Cluster, namespace string) error {
	if model.IsSiteURL(c.BaseURL) && c.Kubernetes != nil && c.Kubernetes.Namespace == namespace {
		return nil
	}
	if c.Weight == nil { // the default of a site is 0, and a switch must move no deployment
		c.Weight = new(uint32(model.DefaultWeight))
	}
	manager := c.ManagedBy
	c.UseAgent(namespace)
	if problems := c.Validate(); len(problems) > 0 {
		return model.Errorf(model.CodeInvalid, "%s", problems[0])
	}
	put, err := storage.NewPutCluster(c, storage.Update, c.ResourceVersion)
	if err != nil {
		return err
	}
	put.ManagedBy = manager // join has checked that the nodes' settings no longer name the cluster
	_, err = h.deps.Store.Apply(ctx, storage.Request{Command: put})
	return err
}
