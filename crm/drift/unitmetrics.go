package drift

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// metricsRetryInterval is how long to wait before asking a CRM for metrics again if it provides none.
const metricsRetryInterval = 10 * time.Minute

// reportListed passes a cluster's list of records to Deps.OnRecordsListed. If the CRM serves the units' metrics
// separately from the records, reportListed first fetches and adds them. A failure of that request does not affect
// drift detection.
func (l *comparer) reportListed(ctx context.Context, client crm.Client, records []model.DeploymentRecord) {
	defer func() { l.deps.OnRecordsListed(l.name, records) }()
	measurer, ok := client.(crm.MetricsClient)
	if !ok || len(records) == 0 || l.clock().Before(l.nextMetricsRequest) {
		return
	}
	figures, err := measurer.UnitMetrics(ctx, crm.Origin{Term: l.fence()})
	if crm.ClassOf(err) == crm.ClassNotSupported {
		l.nextMetricsRequest = l.clock().Add(metricsRetryInterval)
	}
	for i := range records {
		if of, told := figures[crmID(records[i])]; told {
			records[i].Metrics = &of
		}
	}
}
