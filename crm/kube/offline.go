package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// After a power cut, the kubelet restarts the pods that it already has. So we examine the pods, and not their
// Deployments, to find out whether a site would need its uplink to start.

const (
	// maxObstacles limits how many obstacles to an offline start are reported for each unit, and for the rest of the
	// site, because they are stored.
	maxObstacles = 10
	releaseLabel = "app.kubernetes.io/instance"
)

// pulledImages returns an obstacle for each container that pulls its image at every start, or whose image is no longer
// on the machine.
func pulledImages(all []pod) (found []model.OfflineObstacle) {
	for i := range all {
		p := &all[i]
		if name, t := p.initTrouble(); t.Reason == model.ReasonImagePullFailed && !p.Metadata.deleting() {
			found = append(found, obstacleIn(p, &container{Name: name}, t.Reason, p.image(name)))
		}
		for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			if c.ImagePullPolicy != pullAlways || p.Metadata.deleting() {
				continue
			}
			o := obstacleIn(p, &c, model.ReasonContainerPullsImage, c.Image)
			switch isUnit := p.Metadata.Labels[ownerLabel] != ""; {
			case isUnit && c.Name == gridContainer:
				o.Reason = model.ReasonDataGridPullsImage
			case isUnit && c.Name == functionContainer && model.MeansLatest(c.Image):
				o.Reason = model.ReasonFunctionHasLatest
			case isUnit && c.Name == functionContainer:
				o.Reason = model.ReasonFunctionPullsImage
			case c.Name == o.Workload && (c.Name == gatewayApp || c.Name == routerApp):
				o.Reason, o.Release = model.ReasonPlatformPullsImage, shorten(p.Metadata.Labels[releaseLabel])
			}
			found = append(found, o)
		}
	}
	return found
}

func obstacleIn(p *pod, c *container, reason, needs string) model.OfflineObstacle {
	workload := cmp.Or(p.Metadata.Labels["app"], p.Metadata.Labels[releaseLabel], p.Metadata.Name)
	return model.OfflineObstacle{Reason: reason, Workload: shorten(workload), Container: shorten(c.Name), Needs: shorten(needs)}
}

// agentObstacles returns what would keep the agent's pods from working offline: an image that is pulled at each start,
// or a module cache without a volume. An agent that runs outside a pod has no obstacles.
func agentObstacles(agents []pod) []model.OfflineObstacle {
	found := pulledImages(agents)
	for i := range agents {
		if p := &agents[i]; !p.Metadata.deleting() && p.Spec.claimOf("cache") == "" {
			found = append(found, obstacleIn(p, &container{Name: "agent"}, model.ReasonAgentWithoutVolume, ""))
		}
	}
	return found
}

// missingModules returns an obstacle for each WebAssembly module that a unit's data grid would not get from the agent's
// cache. As a side effect, asking the agent about a module makes the agent fetch the module if it is missing or
// damaged.
func (n *Namespace) missingModules(ctx context.Context, own []pod) (found []model.OfflineObstacle, _ error) {
	for i := range own {
		p := &own[i]
		for _, url := range p.moduleURLs() {
			id := cachedModule.FindStringSubmatch(url)
			if id == nil {
				found = append(found, obstacleIn(p, p.Spec.grid(), model.ReasonModuleNotFromAgent, url))
				continue
			}
			var module tunnel.Module
			asking, cancel := context.WithTimeout(ctx, callTimeout)
			err := n.site().DoJSON(asking, http.MethodPut, tunnel.ModulesPath+id[1], nil, &module)
			cancel()
			if err != nil {
				return nil, err
			}
			if module.URL == "" {
				found = append(found, obstacleIn(p, p.Spec.grid(), model.ReasonModuleNotCached, id[1]))
			}
		}
	}
	return found, nil
}

// moduleURLs returns the URLs that a data grid's pod downloads when it starts, each once.
func (p *pod) moduleURLs() (urls []string) {
	var settings []collectionSettings
	text, _ := p.Spec.grid().variable("ODGM_COLLECTION")
	if p.Metadata.deleting() || json.Unmarshal([]byte(text), &settings) != nil {
		return nil
	}
	for _, collection := range settings {
		for _, route := range collection.Invocations.Routes {
			if route.Module != "" {
				urls = append(urls, route.Module)
			}
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// limited sorts obstacles, removes the duplicates that replicas cause, and keeps at most maxObstacles.
func limited(all []model.OfflineObstacle) []model.OfflineObstacle {
	slices.SortFunc(all, func(a, b model.OfflineObstacle) int {
		return cmp.Or(cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Container, b.Container), cmp.Compare(a.Needs, b.Needs))
	})
	all = slices.Compact(all)
	return all[:min(len(all), maxObstacles)]
}
