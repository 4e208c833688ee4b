package crm

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

type (
	// LogSource is a container with a log.
	LogSource = kube.LogSource
	// LogRequest selects lines of one container.
	LogRequest = kube.LogRequest
)

// LogReader is a Client that reads the logs of pods.
type LogReader interface {
	// LogSources returns the containers of a unit's functions, or of its data grid.
	LogSources(ctx context.Context, id string, dataGrid bool) ([]LogSource, error)
	// Log reads lines. cut reports that older lines were dropped because of the size limit.
	Log(ctx context.Context, r LogRequest) (lines []model.LogLine, cut bool, err error)
}

var _ LogReader = (*platformClient)(nil)

// callLogs names these calls in errors. They are not counted in the metrics, because a container
// without a log is not a failure of its cluster.
const callLogs = "logs"

// LogSources implements LogReader.
func (c *platformClient) LogSources(ctx context.Context, id string, dataGrid bool) ([]LogSource, error) {
	sources, err := c.namespace.LogSources(ctx, id, dataGrid)
	return sources, c.explain(callLogs, err)
}

// Log implements LogReader.
func (c *platformClient) Log(ctx context.Context, r LogRequest) ([]model.LogLine, bool, error) {
	lines, cut, err := c.namespace.Log(ctx, r)
	if kube.LacksRight(err) {
		err = &kube.Error{Kind: kube.ErrForbidden, Message: fmt.Sprintf("the right to get pods/log is missing; to grant it, run %s", grantCommand(ctx, c.cluster, c.namespace))}
	}
	return lines, cut, c.explain(callLogs, err)
}
