package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Applications call a class through the gateway, which can lose its route to a data grid while all pods are ready. We
// test the route by reading a nonexistent object through the gateway: only a data grid can answer that the object does
// not exist.

const (
	probedObject = "oprc-pm-probe"
	// maxGatewayPods limits how many replicas of the gateway are probed.
	maxGatewayPods = 5
	gatewayTimeout = 5 * time.Second
	// maxGatewayAnswer limits the header and the body of an answer.
	maxGatewayAnswer = 4 << 10
)

// gateway holds what an Inspection knows of a cluster's gateway, and the transport to its ready pods.
type gateway struct {
	installed, hasRouter bool
	ready                []pod
	// transport reaches the gateway's pods through port-forwards. The host of a URL must be an index into ready.
	transport *http.Transport
}

func (n *Namespace) findGateway(ctx context.Context, platform []pod) (gateway, error) {
	all := podsOf(platform, gatewayApp)
	g := gateway{installed: len(all) > 0, hasRouter: anyReady(podsOf(platform, routerApp))}
	g.ready = slices.DeleteFunc(all, func(p pod) bool { return !p.ready() || p.Spec.firstPort() == 0 })
	g.ready = g.ready[:min(len(g.ready), maxGatewayPods)]
	g.transport = &http.Transport{ResponseHeaderTimeout: gatewayTimeout, MaxResponseHeaderBytes: maxGatewayAnswer, DisableCompression: true}
	g.transport.DialContext = func(_ context.Context, _, addr string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(addr)
		at, _ := strconv.Atoi(host)
		conn, err := n.dialPod(ctx, g.ready[at].Metadata.Name, g.ready[at].Spec.firstPort())
		if err != nil {
			return nil, err
		}
		return conn, nil
	}
	if g.installed {
		return g, nil
	}
	// No gateway pod exists. The gateway may still be installed: if it is scaled to zero, or Kubernetes refuses its
	// pods, only its Deployment exists.
	found, err := selected[deployment](ctx, n, deployments, platformLabel+"="+platformValue+",app="+gatewayApp)
	g.installed = len(found) > 0
	return g, err
}

func (s *podSpec) firstPort() int64 {
	for i := range s.Containers {
		if ports := s.Containers[i].Ports; len(ports) > 0 {
			return ports[0].ContainerPort
		}
	}
	return 0
}

// probe checks whether each ready pod of the gateway reaches a unit's data grid. grids are the data grid's pods. The
// results are those of Findings.GatewayFailure and Findings.Inconclusive.
func (in *Inspection) probe(ctx context.Context, grids []pod) (failure string, doubtful bool) {
	g := &in.gateway
	if g.installed && len(g.ready) == 0 {
		return fmt.Sprintf("no pod of the gateway is ready; see kubectl -n %s describe deployment,pod -l app=gateway", in.n.name), false
	}
	grid, err := runningGrid(grids)
	if err != nil || len(grid.Collections[0].Held) == 0 {
		return "", false
	}
	shard := Shard{grid.Collections[0].Name, grid.Collections[0].Held[0]}
	for at := range g.ready {
		if g.reaches(ctx, at, shard) {
			continue
		}
		// The gateway is to blame only if the data grid answers when we connect to it directly.
		opened, err := in.n.OpenShard(ctx, grid, shard.Collection, shard.Partition)
		if err != nil {
			return "", true
		}
		opened.Close()
		if !g.hasRouter {
			return fmt.Sprintf("no pod of the router is ready; see kubectl -n %s describe statefulset,pod -l app=router", in.n.name), false
		}
		return fmt.Sprintf("the gateway has no route to the data grid; run kubectl -n %s delete pod -l app=gateway,platform=oaas, "+
			"and if that does not help, the same with app=router; if it happens again, set odgm.zenoh_mode: client", in.n.name), false
	}
	return "", false
}

// reaches reports whether one ready pod of the gateway gets an answer from a shard.
func (g *gateway) reaches(ctx context.Context, at int, shard Shard) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout+gatewayTimeout)
	defer cancel()
	address := fmt.Sprintf("http://%d/api/class/%s/%d/objects/%s", at, url.PathEscape(shard.Collection), shard.Partition, probedObject)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return false
	}
	response, err := g.transport.RoundTrip(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	var answer struct {
		Error struct {
			Code string `json:"code"`
		} `json:"error"`
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxGatewayAnswer))
	// A gateway without a route may answer 404 too, but with an error code other than NO_OBJECT.
	return response.StatusCode == http.StatusOK || json.Unmarshal(body, &answer) == nil && answer.Error.Code == "NO_OBJECT"
}
