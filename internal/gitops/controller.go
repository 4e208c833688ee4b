package gitops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Config says which Kubernetes resources are synced, and to which control plane.
type Config struct {
	Kubernetes dynamic.Interface
	// Namespaces maps each watched namespace to the control plane project that receives its documents (the packages,
	// deployments and clusters that its resources describe). "" means the default project, or the only project in which
	// the controller's API token may write.
	Namespaces map[string]string
	// Releasers are the namespaces whose resources may write protected deployments and clusters. The controller's token
	// may do that everywhere, so without this list any namespace could change production.
	Releasers []string
	// NewClient creates a control plane client for a project.
	NewClient func(project string) (*client.Client, error)
	Logger    *slog.Logger
	// GracePeriod is how long a document is kept after its resource stops describing it, in case another resource takes
	// it over. 0 means DefaultGracePeriod.
	GracePeriod time.Duration
}

// DefaultGracePeriod is the default of Config.GracePeriod. It is longer than an apply of many resources, or one sync
// step of Argo CD.
const DefaultGracePeriod = 30 * time.Second

const (
	// workers is the number of resources that are reconciled concurrently. Workers mostly wait for
	// I/O.
	workers = 4
	// callTimeout is the timeout for one request to Kubernetes.
	callTimeout = 15 * time.Second
	// Failures are retried with a backoff that grows from minRetryDelay to maxRetryDelay.
	minRetryDelay, maxRetryDelay = 200 * time.Millisecond, 10 * time.Second
	// linger is how long a reconcile in progress may continue after the program is told to stop. It is less than a
	// pod's termination grace period.
	linger = 5 * time.Second
	// resyncInterval is the interval at which everything is reconciled even if nothing changed.
	resyncInterval = 5 * time.Minute
)

// byDocument names the informers' index that finds the resources that describe a given document, or have written it.
const byDocument = "document"

// item is a resource to reconcile.
type item struct{ kind, namespace, name string }

type controller struct {
	Config
	queue   workqueue.TypedRateLimitingInterface[item]
	stores  []cache.SharedIndexInformer
	clients map[string]*client.Client

	// mu is held only briefly.
	mu sync.Mutex
	// refused holds the resources that are waiting for another document to change, usually because the control plane
	// has refused them.
	refused map[item]bool
	// dropped records when a resource stopped describing a document that it has written.
	dropped map[string]time.Time
}

// Run keeps the control plane's documents in sync with the resources until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	cfg.GracePeriod = cmp.Or(cfg.GracePeriod, DefaultGracePeriod)
	c := &controller{
		Config: cfg, clients: map[string]*client.Client{}, refused: map[item]bool{}, dropped: map[string]time.Time{},
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[item](minRetryDelay, maxRetryDelay)),
	}
	for _, project := range cfg.Namespaces {
		if c.clients[project] != nil {
			continue
		}
		api, err := cfg.NewClient(project)
		if err != nil {
			return err
		}
		defer api.Close()
		c.clients[project] = api
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, namespace := range slices.Sorted(maps.Keys(cfg.Namespaces)) {
		for _, kind := range kinds {
			store, err := c.store(kind, namespace)
			if err != nil {
				return err
			}
			c.stores = append(c.stores, store)
		}
	}
	for _, store := range c.stores {
		group.Go(func() error { store.RunWithContext(ctx); return nil })
	}
	for _, api := range c.clients {
		group.Go(func() error { c.follow(ctx, api); return nil })
	}
	for range workers {
		group.Go(func() error { c.work(ctx); return nil })
	}
	group.Go(func() error { <-ctx.Done(); c.queue.ShutDown(); return nil })
	return group.Wait()
}

// store creates the informer for the resources of a kind in a namespace.
func (c *controller) store(kind, namespace string) (cache.SharedIndexInformer, error) {
	resources := c.Kubernetes.Resource(resourceOf(kind)).Namespace(namespace)
	// told is true once the failure to read these resources has been logged.
	var told atomic.Bool
	store := cache.NewSharedIndexInformer(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			return resources.List(ctx, o)
		},
		// Recovery is logged after a successful watch, and not after a list, because client-go lists only when it has
		// to.
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			changes, err := resources.Watch(ctx, o)
			if err == nil && told.Swap(false) {
				c.Logger.Info("resources can be read again", "kind", kind, "namespace", namespace)
			}
			return changes, err
		},
	}, &unstructured.Unstructured{}, resyncInterval, cache.Indexers{byDocument: func(object any) ([]string, error) {
		o := object.(*unstructured.Unstructured)
		return append(documentsOf(o), writtenBy(o)...), nil
	}})
	err := store.SetWatchErrorHandlerWithContext(func(ctx context.Context, _ *cache.Reflector, err error) {
		switch {
		case ctx.Err() != nil, errors.Is(err, io.EOF), apierrors.IsResourceExpired(err), apierrors.IsGone(err), told.Swap(true): // nothing new
		case apierrors.IsNotFound(err):
			c.Logger.Warn("the resource definitions are not installed in Kubernetes: run make crds-deploy, or install chart oprc-pm-crds", "kind", kind, "namespace", namespace)
		default:
			c.Logger.Warn("cannot watch resources", "kind", kind, "namespace", namespace, "err", err)
		}
	})
	if err != nil {
		return nil, err
	}
	changed := func(object any) {
		if last, ok := object.(cache.DeletedFinalStateUnknown); ok {
			object = last.Obj
		}
		if o, ok := object.(*unstructured.Unstructured); ok {
			c.queue.Add(item{kind, namespace, o.GetName()})
			// Also queue the other resources that describe the same documents. Only one resource owns each document,
			// and the owner may have changed.
			for _, id := range documentsOf(o) {
				c.enqueueFor(id)
			}
		}
	}
	_, err = store.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(before, after any) {
			if was, is := before.(*unstructured.Unstructured), after.(*unstructured.Unstructured); was == is || !onlyStatus(was, is) {
				changed(after)
				// Documents that the resource no longer describes may now belong to another resource.
				for _, id := range documentsOf(was) {
					c.enqueueFor(id)
				}
			}
		},
	})
	return store, err
}

// onlyStatus reports whether only the status changed, which this controller writes itself.
func onlyStatus(was, is *unstructured.Unstructured) bool {
	return was.GetResourceVersion() != is.GetResourceVersion() && was.GetGeneration() == is.GetGeneration() && was.GetUID() == is.GetUID() &&
		was.GetDeletionTimestamp().Equal(is.GetDeletionTimestamp()) && maps.Equal(was.GetAnnotations(), is.GetAnnotations()) && slices.Equal(was.GetFinalizers(), is.GetFinalizers())
}

// enqueueFor queues the resources that describe a document or have written it.
func (c *controller) enqueueFor(id string) {
	for _, o := range c.concerned(id) {
		c.queue.Add(item{o.GetKind(), o.GetNamespace(), o.GetName()})
	}
}

func (c *controller) enqueueAll() {
	for _, store := range c.stores {
		for _, object := range store.GetStore().List() {
			o := object.(*unstructured.Unstructured)
			c.queue.Add(item{o.GetKind(), o.GetNamespace(), o.GetName()})
		}
	}
}

// work reconciles one resource after another.
func (c *controller) work(ctx context.Context) {
	synced := make([]cache.InformerSynced, len(c.stores))
	for i, store := range c.stores {
		synced[i] = store.HasSynced
	}
	// Wait for the informers. Until all resources are known, it could wrongly seem that no resource describes a
	// document.
	if !cache.WaitForCacheSync(ctx.Done(), synced...) {
		return
	}
	for {
		next, stop := c.queue.Get()
		if stop || ctx.Err() != nil {
			return
		}
		dealing, end := finishing(ctx)
		again, err := c.reconcile(dealing, next)
		end()
		switch {
		case err != nil && ctx.Err() == nil:
			c.Logger.Warn("cannot reconcile a resource; retrying", "kind", next.kind, "namespace", next.namespace, "name", next.name, "err", err)
			c.queue.AddRateLimited(next)
		case again == tryAgain:
			c.queue.AddRateLimited(next)
		default:
			c.queue.Forget(next)
			if again > 0 {
				c.queue.AddAfter(next, again)
			}
		}
		c.queue.Done(next)
	}
}

// finishing returns a context that is canceled a short time (linger) after ctx. If a reconcile writes to the control
// plane just as the program is told to stop, it must still record that write in the resource's status. The next run of
// the program can't make up for that, because the resource may have changed by then.
func finishing(ctx context.Context) (longer context.Context, end func()) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		wait.For(longer, linger)
		cancel()
	})
	return longer, func() { stop(); cancel() }
}

// tryAgain is the delay that reconcile returns to request a retry with backoff.
const tryAgain = -1

// reconcile reconciles the current version of a resource. Its first result is the time until the next
// reconcile; 0 means only when something changes.
func (c *controller) reconcile(ctx context.Context, i item) (time.Duration, error) {
	if !c.isReleaser(i.namespace) {
		ctx = client.WithoutReleases(ctx)
	}
	r, err := c.read(ctx, i)
	if apierrors.IsNotFound(err) {
		c.setRefused(i, false)
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if r.object.GetDeletionTimestamp() != nil {
		return r.remove(ctx)
	}
	return r.sync(ctx)
}

// read reads a resource directly from Kubernetes, because the watch's copy may be stale.
func (c *controller) read(ctx context.Context, i item) (*resource, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	object, err := c.Kubernetes.Resource(resourceOf(i.kind)).Namespace(i.namespace).Get(ctx, i.name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read the resource: %w", err)
	}
	return c.resource(object)
}

// setRefused records whether a resource is waiting for another document to change.
func (c *controller) setRefused(i item, refused bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if refused {
		c.refused[i] = true
	} else {
		delete(c.refused, i)
	}
}

func (c *controller) enqueueRefused() {
	c.mu.Lock()
	waiting := slices.Collect(maps.Keys(c.refused))
	c.mu.Unlock()
	for _, i := range waiting {
		c.queue.Add(i)
	}
}

func (c *controller) isReleaser(namespace string) bool {
	return slices.Contains(c.Releasers, namespace)
}
