package kube

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// The platform's Helm chart gives the gateway and router pods the label platform=oaas, and the label app=gateway or
// app=router.
const (
	platformLabel, platformValue = "platform", "oaas"
	gatewayApp, routerApp        = "gateway", "router"
)

// Inspection finds out what the phases of units do not show: whether the gateway reaches them, and whether
// they would start offline. It changes nothing. Its methods must not be called concurrently.
type Inspection struct {
	// Offline lists what would keep the site from starting without its uplink, other than problems of individual units.
	// It is nil if the cluster has no agent.
	Offline *model.OfflineStart

	n       *Namespace
	gateway gateway
}

// Findings are the result of an Inspection for one unit.
type Findings struct {
	// GatewayFailure says why calls through the gateway don't reach the unit. It is empty if they do, if the cluster
	// has no gateway, and if the unit's own data grid is not ready. Inconclusive means that the data grid did not
	// answer a direct connection either, so we can't tell whether the gateway is at fault.
	GatewayFailure string
	Inconclusive   bool
	// Obstacles are the containers that need the site's uplink to start.
	Obstacles []model.OfflineObstacle
}

// Inspect begins an Inspection by listing the pods of the gateway, the router and, at a site, the agent. The caller
// must close the result.
func (n *Namespace) Inspect(ctx context.Context) (*Inspection, error) {
	platform, err := list[pod](ctx, n, pods, platformLabel, platformValue)
	if err != nil {
		return nil, err
	}
	in := &Inspection{n: n}
	if n.site() != nil {
		agents, err := list[pod](ctx, n, pods, nameLabel, agentApp)
		if err != nil {
			return nil, err
		}
		in.Offline = &model.OfflineStart{Obstacles: limited(slices.Concat(pulledImages(platform), agentObstacles(agents)))}
	}
	in.gateway, err = n.findGateway(ctx, platform)
	return in, err
}

// Unit inspects one unit. It fills in Findings.Obstacles only at a site.
func (in *Inspection) Unit(ctx context.Context, id string) (found Findings, err error) {
	isSite := in.Offline != nil
	var own []pod
	if isSite || len(in.gateway.ready) > 0 {
		if own, err = list[pod](ctx, in.n, pods, ownerLabel, runtimeName(id)); err != nil {
			return Findings{}, err
		}
	}
	found.GatewayFailure, found.Inconclusive = in.probe(ctx, podsOf(own, gridName(baseName(runtimeName(id)))))
	if isSite {
		modules, err := in.n.missingModules(ctx, own)
		if err != nil {
			return Findings{}, err
		}
		found.Obstacles = limited(slices.Concat(pulledImages(own), modules))
	}
	return found, nil
}

// Close ends the connections to the gateway.
func (in *Inspection) Close() { in.gateway.transport.CloseIdleConnections() }
