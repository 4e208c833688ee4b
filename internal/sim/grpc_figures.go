package sim

import (
	"context"
	"net/http"
	"strconv"

	"github.com/oprc/oprc-pm/crm/crmpb"
)

// runtimeService is the gRPC service that reports the metrics of units, if Vitals.UnitMetrics is set. The real
// platform's CRMs do not implement this service.
type runtimeService struct {
	crmpb.UnimplementedRuntimeServiceServer
	sim *Sim
}

func (r runtimeService) ListActiveInstances(ctx context.Context, req *crmpb.ListActiveInstancesRequest) (*crmpb.ListActiveInstancesResponse, error) {
	figures := r.sim.Vitals().UnitMetrics
	if figures == nil {
		return r.UnimplementedRuntimeServiceServer.ListActiveInstances(ctx, req)
	}
	return callGRPC(ctx, r.sim, callFigures, req.GetDeploymentId(), func(*Call) (*crmpb.ListActiveInstancesResponse, Effect, error) {
		if req.GetLimit() == 0 {
			return nil, EffectNone, &refusal{http.StatusBadRequest, "invalid", "limit: must not be 0"}
		}
		units := r.sim.Units()
		answer := &crmpb.ListActiveInstancesResponse{TotalCount: uint32(len(units))}
		for _, unit := range page(units, int(req.GetOffset()), int(req.GetLimit())) {
			decimal := func(value float64) string { return strconv.FormatFloat(value, 'g', -1, 64) }
			answer.Instances = append(answer.Instances, &crmpb.RuntimeState{
				InstanceId: unit.Unit.ID + "-0", DeploymentId: unit.Unit.ID, Status: "running", LastHeartbeat: timeToProto(r.sim.cfg.Now()),
				Metadata: map[string]string{
					"cpu_usage": decimal(figures.CPUUsage), "memory_usage": decimal(figures.MemoryUsage), "average_latency": decimal(figures.AverageLatency),
					"request_count": strconv.FormatUint(figures.RequestCount, 10), "error_count": strconv.FormatUint(figures.ErrorCount, 10),
				},
			})
		}
		return answer, EffectNone, nil
	})
}
