package control

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// storeTimeout bounds one read or write while clusters are registered.
	storeTimeout = 10 * time.Second
	// registerPause is the delay before registration is retried.
	registerPause = time.Second
	// registerTries is how many times writing one cluster is attempted before registration moves on to the other
	// clusters. A write is repeated only if someone else wrote the cluster at the same moment.
	registerTries = 5
)

// register writes the configured clusters that differ from the stored ones, and waits until the
// inventory has them. It retries until ctx ends, and reports whether it succeeded.
func (c *Control) register(ctx context.Context, term uint64) bool {
	waiting := c.cfg.LocalClusters
	for {
		var failed []model.Cluster
		for _, cluster := range waiting {
			err := c.registerOne(ctx, term, cluster)
			switch {
			case err == nil:
			case refused(err):
				// A retry would be refused too, and the other clusters must not be blocked.
				c.deps.Logger.Error("configured cluster was refused", "cluster", cluster.Name, "err", err)
			case ctx.Err() != nil:
				return false
			default:
				c.deps.Logger.Warn("registering a configured cluster failed, will retry", "cluster", cluster.Name, "err", err)
				failed = append(failed, cluster)
			}
		}
		err := c.catchUp(ctx)
		switch {
		case ctx.Err() != nil:
			return false
		case err != nil:
			c.deps.Logger.Warn("inventory is not up to date yet", "err", err)
		case len(failed) == 0:
			return true
		}
		waiting = failed
		wait.For(ctx, registerPause)
	}
}

// refused reports whether a write was rejected because of its content.
func refused(err error) bool {
	switch model.CodeOf(err) {
	case model.CodeInvalid, model.CodeTooLarge:
		return true
	default:
		return model.ReasonOf(err) == model.ReasonUnprotectedUnits
	}
}

// registerOne writes one configured cluster, unless the stored one is identical.
func (c *Control) registerOne(ctx context.Context, term uint64, cluster model.Cluster) error {
	var err error
	for range registerTries {
		if err = c.tryRegister(ctx, term, cluster); model.CodeOf(err) != model.CodeConflict &&
			model.CodeOf(err) != model.CodeFailedPrecondition && model.CodeOf(err) != model.CodeNotFound {
			return err
		}
	}
	return err
}

func (c *Control) tryRegister(ctx context.Context, term uint64, cluster model.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	stored, err := c.stored(ctx, cluster.Name)
	if err != nil {
		return err
	}
	cluster.ManagedBy = model.ManagedByConfig
	if slices.Contains(c.cfg.ClustersWithoutProtocol, cluster.Name) {
		cluster.Protocol = ""
	}
	cluster.SetDefaults()
	if stored.exists {
		// The maintenance window, cordon and drain are set by users, and detected settings by health probes. Keep them,
		// even though the configuration manages the rest of the cluster.
		cluster.KeepWindow(stored.cluster)
		cluster.Cordoned, cluster.Draining = stored.cluster.Cordoned, stored.cluster.Draining
		cluster.KeepDetected(stored.cluster)
		if cluster.IsProtected() == stored.cluster.IsProtected() || cluster.Protected == nil {
			cluster.Protected = stored.cluster.Protected
		}
	}
	document, err := model.EncodeCluster(cluster)
	if err != nil {
		return err
	}
	if stored.exists && bytes.Equal(document, stored.user) {
		return nil
	}
	put := storage.PutCluster{Name: cluster.Name, Mode: storage.Create, Document: document, ManagedBy: model.ManagedByConfig}
	if stored.exists {
		put.Mode, put.IfMatch = storage.Update, stored.cluster.ResourceVersion
	}
	// gofail: var clusterBeforeRecord struct{}
	if _, err := c.deps.Store.Apply(ctx, storage.Request{LeaderTerm: term, Command: put}); err != nil {
		return fmt.Errorf("register cluster %s: %w", cluster.Name, err)
	}
	c.deps.Logger.Info("configured cluster was registered", "cluster", cluster.Name)
	if stored.units > 0 && stored.cluster.BaseURL != cluster.BaseURL {
		c.deps.Logger.Warn("the address of a cluster has changed: if it leads to a different CRM, the units keep running at the old CRM and must be deleted by hand",
			"cluster", cluster.Name, "units", stored.units, "former", stored.cluster.BaseURL)
	}
	return nil
}

// storedCluster is a cluster as it is stored. user holds the encoded part of the document that users write, without the
// system's metadata.
type storedCluster struct {
	exists  bool
	cluster model.Cluster
	user    []byte
	// units counts the units recorded in the cluster.
	units int
}

func (c *Control) stored(ctx context.Context, name string) (storedCluster, error) {
	var stored storedCluster
	_, err := c.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		document, err := reader.Get(storage.ClusterKey(name))
		if err != nil || document == nil {
			return err
		}
		if stored.cluster, err = model.ParseCluster(document); err != nil {
			return err
		}
		_, user, err := storage.SplitDocument(document)
		if err != nil {
			return err
		}
		stored.exists, stored.user = true, bytes.Clone(user)
		stored.units, err = storage.CountUnitsOnCluster(reader, name)
		return err
	})
	if err != nil {
		return storedCluster{}, fmt.Errorf("read cluster %s: %w", name, err)
	}
	return stored, nil
}

// catchUp waits until the inventory includes everything committed on this node so far.
func (c *Control) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	info, err := c.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(storage.Reader) error { return nil })
	if err != nil {
		return fmt.Errorf("find the applied index: %w", err)
	}
	return c.deps.Inventory.WaitFor(ctx, info.Index)
}
