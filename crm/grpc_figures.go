package crm

import (
	"cmp"
	"context"
	"strconv"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/model"
)

var (
	_ Measurer = (*GRPCClient)(nil)
	_ Measurer = (*platformClient)(nil)
)

// Figures implements Measurer. It combines the metrics of all instances of a unit.
func (c *GRPCClient) Figures(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error) {
	figures, seen := map[string]model.RuntimeMetrics{}, map[string]bool{}
	for offset := 0; len(seen) < maxRecords; {
		var answer *crmpb.ListActiveInstancesResponse
		request := &crmpb.ListActiveInstancesRequest{Limit: recordPage, Offset: uint32(offset)}
		err := c.read(ctx, CallFigures, from, checked(
			unary(crmpb.NewRuntimeServiceClient, crmpb.RuntimeServiceClient.ListActiveInstances, request, &answer),
			func() error { return c.statusCodeError(CallFigures, answer.GetStatus(), answer.Message) }))
		if err != nil {
			return nil, err
		}
		before := len(seen)
		for _, instance := range answer.GetInstances() {
			unit := cmp.Or(instance.GetDeploymentId(), instance.GetInstanceId())
			id := unit + "\n" + instance.GetInstanceId()
			if is, ok := figuresOf(instance.GetMetadata()); ok && usableID(unit) && !seen[id] {
				figures[unit] = joined(figures[unit], is)
			}
			seen[id] = true
		}
		// As with records, a short page may be the CRM's own limit.
		if len(seen) == before {
			break
		}
		offset += len(answer.GetInstances())
	}
	return figures, nil
}

// Figures implements Measurer.
func (c *platformClient) Figures(ctx context.Context, from Origin) (map[string]model.RuntimeMetrics, error) {
	if measurer, ok := c.closingClient.(Measurer); ok {
		return measurer.Figures(ctx, from)
	}
	return nil, c.notSent(CallFigures, ClassNotSupported, "the CRM reports no metrics", nil)
}

// figuresOf reads the metrics of an instance. ok reports whether there are any and all are valid.
func figuresOf(metadata map[string]string) (m model.RuntimeMetrics, ok bool) {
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

// joined combines the metrics of two instances. The latency is averaged over all requests.
func joined(a, b model.RuntimeMetrics) model.RuntimeMetrics {
	latency := max(a.AverageLatency, b.AverageLatency)
	if all := float64(a.RequestCount) + float64(b.RequestCount); all > 0 {
		latency = a.AverageLatency*(float64(a.RequestCount)/all) + b.AverageLatency*(float64(b.RequestCount)/all)
	}
	return model.RuntimeMetrics{
		CPUUsage: a.CPUUsage + b.CPUUsage, MemoryUsage: a.MemoryUsage + b.MemoryUsage, AverageLatency: latency,
		RequestCount: a.RequestCount + b.RequestCount, ErrorCount: a.ErrorCount + b.ErrorCount,
	}
}
