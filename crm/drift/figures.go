package drift

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// withoutFigures is how long to wait before asking a CRM for metrics again if it provides none.
const withoutFigures = 10 * time.Minute

// tellListed passes a list on. If the CRM serves the units' metrics separately from the records, it
// fetches and adds them. The result of that request does not affect the findings.
func (l *comparer) tellListed(ctx context.Context, client crm.Client, records []model.DeploymentRecord) {
	defer func() { l.deps.Listed(l.name, records) }()
	measurer, ok := client.(crm.Measurer)
	if !ok || len(records) == 0 || l.clock().Before(l.figuresFrom) {
		return
	}
	figures, err := measurer.Figures(ctx, crm.Origin{Term: l.fence()})
	if crm.ClassOf(err) == crm.ClassNotSupported {
		l.figuresFrom = l.clock().Add(withoutFigures)
	}
	for i := range records {
		if of, told := figures[crmID(records[i])]; told {
			records[i].Metrics = &of
		}
	}
}
