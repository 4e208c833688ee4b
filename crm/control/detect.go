package control

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// If no protocol is configured for a cluster's CRM, HTTP is used until the CRM turns out to speak
// gRPC. If no Kubernetes access is configured, the clients try to detect it. The results are stored
// in the cluster's document, so that all nodes know them and they survive a change of leader.

// runDetection stores the settings that probes have detected, until ctx ends.
func (c *Control) runDetection(ctx context.Context, term uint64) {
	for wait.On(ctx, c.detected.wake) {
		for _, name := range c.detected.take() {
			// A failed write is retried after the next probe.
			if err := c.writeDetected(ctx, term, name); err != nil && ctx.Err() == nil {
				c.deps.Logger.Warn("cannot store the detected settings of a cluster", "cluster", name, "err", err)
			}
		}
	}
}

// writeDetected adds the detected settings to a cluster's document, unless a user has set them.
func (c *Control) writeDetected(ctx context.Context, term uint64, name string) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	stored, err := c.stored(ctx, name)
	if err != nil || !stored.exists {
		return err
	}
	cluster := stored.cluster
	client, _ := c.deps.Fleet.Client(name)
	found := crm.DetectedKubernetes(client)
	switch {
	case cluster.Protocol == model.ProtocolGRPC && cluster.Kubernetes == nil && found != nil:
		cluster.DetectKubernetes(found)
	case cluster.Protocol == model.ProtocolHTTP && cluster.Detects(model.DetectedProtocol):
		if base, err := url.Parse(cluster.BaseURL); err != nil || strings.Trim(base.Path, "/") != "" {
			return fmt.Errorf("it speaks gRPC, and its URL %s has a path, which gRPC does not allow", cluster.BaseURL)
		}
		cluster.Protocol = model.ProtocolGRPC
	default:
		return nil
	}
	put, err := storage.NewPutCluster(cluster, storage.Update, cluster.ResourceVersion)
	if err != nil {
		return err
	}
	if _, err := c.deps.Store.Apply(ctx, storage.Request{LeaderTerm: term, Command: put}); err != nil {
		return fmt.Errorf("write cluster %s: %w", name, err)
	}
	c.deps.Logger.Info("detected how to connect to a cluster", "cluster", name, "protocol", cluster.Protocol, "kubernetes", cluster.Kubernetes != nil)
	return nil
}
