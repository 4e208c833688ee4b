package kube

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// The platform's chart gives its gateway and its router this label, and their names as the label app.
const (
	platformLabel, platformValue = "platform", "oaas"
	gatewayApp, routerApp        = "gateway", "router"
)

// Inspection finds out what the phases of units do not show: whether the gateway reaches them, and whether
// they would start offline. It changes nothing. Its methods must not be called concurrently.
type Inspection struct {
	// Offline has the site's obstacles outside its units. It is nil if the cluster is connected directly.
	Offline *model.OfflineStart

	n       *Namespace
	gateway gateway
}

// Findings are the result of an Inspection for one unit.
type Findings struct {
	// GatewayFailure says why calls through the gateway don't reach the unit. It is empty if they do, if the
	// cluster has no gateway, and if the unit's own data grid is not ready. Doubtful means that we can't tell.
	GatewayFailure string
	Doubtful       bool
	// Obstacles are the containers that need the site's uplink to start.
	Obstacles []model.OfflineObstacle
}

// Inspect reads the pods of the platform. The caller must close the result.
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

// Unit inspects one unit. Its Obstacles are looked for only at a site.
func (in *Inspection) Unit(ctx context.Context, id string) (found Findings, err error) {
	isSite := in.Offline != nil
	var own []pod
	if isSite || len(in.gateway.ready) > 0 {
		if own, err = list[pod](ctx, in.n, pods, ownerLabel, runtimeName(id)); err != nil {
			return Findings{}, err
		}
	}
	found.GatewayFailure, found.Doubtful = in.probe(ctx, podsOf(own, gridName(baseName(runtimeName(id)))))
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
