package gitops

import (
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

// Config says what is kept, and where.
type Config struct {
	Kubernetes dynamic.Interface
	// Namespaces that are watched, and the project that each one's documents are in; "": the
	// default one, or the only one in which the token may write.
	Namespaces map[string]string
	// Client makes a client of the control plane for a project.
	Client func(project string) (*client.Client, error)
	Logger *slog.Logger
	// Grace is how long a document stays that its resource does not describe any more: another
	// one may come to do so. 0: DefaultGrace.
	Grace time.Duration
}

// DefaultGrace is more than an apply of many resources takes, or a step of Argo CD.
const DefaultGrace = 30 * time.Second

const (
	// workers deal with resources at the same time. Each waits more than it computes.
	workers = 4
	// callTimeout bounds one request to Kubernetes.
	callTimeout = 15 * time.Second
	// What failed is tried again after soonest, then ever later, up to latest.
	soonest, latest = 200 * time.Millisecond, 10 * time.Second
	// linger is what may take longer than the program is to run: less than a pod has to end.
	linger = 5 * time.Second
	// lookAgain is after how long everything is looked at without a reason.
	lookAgain = 5 * time.Minute
)

// byDocument is the index of resources by the documents that they describe or have written.
const byDocument = "document"

// item is a resource that is to be looked at.
type item struct{ kind, namespace, name string }

type controller struct {
	Config
	queue   workqueue.TypedRateLimitingInterface[item]
	stores  []cache.SharedIndexInformer
	clients map[string]*client.Client

	// mu is held for moments only.
	mu sync.Mutex
	// refused are resources that may be taken once something else has changed.
	refused map[item]bool
	// dropped is since when a resource does not describe a document that it has written.
	dropped map[string]time.Time
}

// Run keeps the documents of the control plane as the resources say, until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	if cfg.Grace == 0 {
		cfg.Grace = DefaultGrace
	}
	c := &controller{
		Config: cfg, clients: map[string]*client.Client{}, refused: map[item]bool{}, dropped: map[string]time.Time{},
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[item](soonest, latest)),
	}
	for _, project := range cfg.Namespaces {
		if c.clients[project] != nil {
			continue
		}
		api, err := cfg.Client(project)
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

// store watches the resources of a kind in a namespace.
func (c *controller) store(kind, namespace string) (cache.SharedIndexInformer, error) {
	resources := c.Kubernetes.Resource(resourceOf(kind)).Namespace(namespace)
	// told: the log says that these cannot be read.
	var told atomic.Bool
	store := cache.NewSharedIndexInformer(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			return resources.List(ctx, o)
		},
		// Only a watch shows that all is well again: the library lists only where it has to.
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			changes, err := resources.Watch(ctx, o)
			if err == nil && told.Swap(false) {
				c.Logger.Info("resources can be read again", "kind", kind, "namespace", namespace)
			}
			return changes, err
		},
	}, &unstructured.Unstructured{}, lookAgain, cache.Indexers{byDocument: func(object any) ([]string, error) {
		o := object.(*unstructured.Unstructured)
		return append(documentsOf(o), writtenBy(o)...), nil
	}})
	err := store.SetWatchErrorHandlerWithContext(func(ctx context.Context, _ *cache.Reflector, err error) {
		switch {
		case ctx.Err() != nil, errors.Is(err, io.EOF), apierrors.IsResourceExpired(err), apierrors.IsGone(err), told.Swap(true): // nothing new
		case apierrors.IsNotFound(err):
			c.Logger.Warn("this Kubernetes does not know the resources: make crds-deploy, or install chart oprc-pm-crds", "kind", kind, "namespace", namespace)
		default:
			c.Logger.Warn("cannot watch resources", "kind", kind, "namespace", namespace, "error", err)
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
			// Who has a document may be another one now.
			for _, id := range documentsOf(o) {
				c.look(id)
			}
		}
	}
	_, err = store.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(before, after any) {
			if was, is := before.(*unstructured.Unstructured), after.(*unstructured.Unstructured); was == is || !onlyStatus(was, is) {
				changed(after)
				// What it has ceased to describe is another one's now.
				for _, id := range documentsOf(was) {
					c.look(id)
				}
			}
		},
	})
	return store, err
}

// onlyStatus tells whether nothing but the status has changed, which is written here.
func onlyStatus(was, is *unstructured.Unstructured) bool {
	return was.GetResourceVersion() != is.GetResourceVersion() && was.GetGeneration() == is.GetGeneration() && was.GetUID() == is.GetUID() &&
		was.GetDeletionTimestamp().Equal(is.GetDeletionTimestamp()) && maps.Equal(was.GetAnnotations(), is.GetAnnotations()) && slices.Equal(was.GetFinalizers(), is.GetFinalizers())
}

// look has the resources looked at that describe a document, or have written it.
func (c *controller) look(id string) {
	for _, o := range c.concerned(id) {
		c.queue.Add(item{o.GetKind(), o.GetNamespace(), o.GetName()})
	}
}

func (c *controller) lookAtAll() {
	for _, store := range c.stores {
		for _, object := range store.GetStore().List() {
			o := object.(*unstructured.Unstructured)
			c.queue.Add(item{o.GetKind(), o.GetNamespace(), o.GetName()})
		}
	}
}

// work deals with one resource after the other.
func (c *controller) work(ctx context.Context) {
	synced := make([]cache.InformerSynced, len(c.stores))
	for i, store := range c.stores {
		synced[i] = store.HasSynced
	}
	// Before all are known, a document may seem to be nobody's.
	if !cache.WaitForCacheSync(ctx.Done(), synced...) {
		return
	}
	for {
		next, stop := c.queue.Get()
		if stop || ctx.Err() != nil {
			return
		}
		dealing, end := finishing(ctx)
		again, err := c.deal(dealing, next)
		end()
		switch {
		case err != nil && ctx.Err() == nil:
			c.Logger.Warn("cannot deal with a resource; it is tried again", "kind", next.kind, "namespace", next.namespace, "name", next.name, "error", err)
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

// finishing is a context that lasts a moment longer than ctx: what was written when the program is
// told to end is to be noted, too, as the resource may say something else when it starts again.
func finishing(ctx context.Context) (longer context.Context, end func()) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		wait.For(longer, linger)
		cancel()
	})
	return longer, func() { stop(); cancel() }
}

// tryAgain is for what failed: soon, and ever later.
const tryAgain = -1

// deal looks at a resource as it is now. Its first result is after how long that is to be done
// again; 0: when something changes.
func (c *controller) deal(ctx context.Context, i item) (time.Duration, error) {
	r, err := c.read(ctx, i)
	if apierrors.IsNotFound(err) {
		c.note(i, false)
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if r.object.GetDeletionTimestamp() != nil {
		return r.remove(ctx)
	}
	return r.keep(ctx)
}

// read reads a resource from Kubernetes itself: what the watch tells may be old.
func (c *controller) read(ctx context.Context, i item) (*resource, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	object, err := c.Kubernetes.Resource(resourceOf(i.kind)).Namespace(i.namespace).Get(ctx, i.name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read the resource: %w", err)
	}
	return c.resource(object)
}

// note remembers whether a resource waits for a change of something else.
func (c *controller) note(i item, refused bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if refused {
		c.refused[i] = true
	} else {
		delete(c.refused, i)
	}
}

func (c *controller) lookAtRefused() {
	c.mu.Lock()
	waiting := slices.Collect(maps.Keys(c.refused))
	c.mu.Unlock()
	for _, i := range waiting {
		c.queue.Add(i)
	}
}
