package crm

import (
	"cmp"
	"context"
	"strconv"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/model"
)

var (
	_ MetricsClient = (*GRPCClient)(nil)
	_ MetricsClient = (*platformClient)(nil)
)

// UnitMetrics implements MetricsClient. It combines the metrics of all instances of a unit.
func (c *GRPCClient) UnitMetrics(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error) {
	figures, seen := map[string]model.RuntimeMetrics{}, map[string]bool{}
	for offset := 0; len(seen) < maxRecords; {
		var answer *crmpb.ListActiveInstancesResponse
		request := &crmpb.ListActiveInstancesRequest{Limit: recordPage, Offset: uint32(offset)}
		err := c.read(ctx, CallUnitMetrics, from, checked(
			unary(crmpb.NewRuntimeServiceClient, crmpb.RuntimeServiceClient.ListActiveInstances, request, &answer),
			func() error { return c.statusCodeError(CallUnitMetrics, answer.GetStatus(), answer.Message) }))
		if err != nil {
			return nil, err
		}
		before := len(seen)
		for _, instance := range answer.GetInstances() {
			unit := cmp.Or(instance.GetDeploymentId(), instance.GetInstanceId())
			id := unit + "\n" + instance.GetInstanceId()
			if is, ok := instanceMetrics(instance.GetMetadata()); ok && usableID(unit) && !seen[id] {
				figures[unit] = combineMetrics(figures[unit], is)
			}
			seen[id] = true
		}
		// A short page does not end the list, because the CRM may have a lower page limit. Stop when a page brings
		// nothing new.
		if len(seen) == before {
			break
		}
		offset += len(answer.GetInstances())
	}
	return figures, nil
}

// UnitMetrics implements MetricsClient.
func (c *platformClient) UnitMetrics(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error) {
	if measurer, ok := c.closingClient.(MetricsClient); ok {
		return measurer.UnitMetrics(ctx, from)
	}
	return nil, c.notSent(CallUnitMetrics, ClassNotSupported, "the CRM reports no metrics", nil)
}

// instanceMetrics reads the metrics of an instance from its metadata. ok is true if there is at least one metric and
// all are valid.
func instanceMetrics(metadata map[string]string) (m model.RuntimeMetrics, ok bool) {
	ok = true
	number := func(name string) float64 {
		text, given := metadata[name]
		if !given {
			return 0
		}
		value, err := strconv.ParseFloat(text, 64)
		ok = ok && err == nil
		return value
	}
	count := func(name string) uint64 {
		value := number(name)
		ok = ok && value >= 0 && value < 1<<63
		if !ok {
			return 0
		}
		return uint64(value)
	}
	m = model.RuntimeMetrics{
		CPUUsage: number("cpu_usage"), MemoryUsage: number("memory_usage"), AverageLatency: number("average_latency"),
		RequestCount: count("request_count"), ErrorCount: count("error_count"),
	}
	return m, ok && m.Valid() && m != (model.RuntimeMetrics{})
}

// combineMetrics combines the metrics of two instances. The latency is averaged over all requests.
func combineMetrics(a, b model.RuntimeMetrics) model.RuntimeMetrics {
	latency := max(a.AverageLatency, b.AverageLatency)
	if all := float64(a.RequestCount) + float64(b.RequestCount); all > 0 {
		latency = a.AverageLatency*(float64(a.RequestCount)/all) + b.AverageLatency*(float64(b.RequestCount)/all)
	}
	return model.RuntimeMetrics{
		CPUUsage: a.CPUUsage + b.CPUUsage, MemoryUsage: a.MemoryUsage + b.MemoryUsage, AverageLatency: latency,
		RequestCount: a.RequestCount + b.RequestCount, ErrorCount: a.ErrorCount + b.ErrorCount,
	}
}
