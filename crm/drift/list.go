package drift

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// list reads all records of a cluster, page by page. units are the units recorded there, which a
// complete list would contain.
//
// A page that is shorter than requested is normally the last one, but a CRM may have a lower page
// limit. So while a unit is still missing, list requests more pages until one brings nothing new.
// This also ends the list if a CRM ignores the offset.
func (l *comparer) list(ctx context.Context, client crm.Client, units []inventory.UnitRef) ([]model.DeploymentRecord, error) {
	var records []model.DeploymentRecord
	seen := map[string]bool{}
	for offset := 0; ; {
		fence, began := l.fence(), time.Now()
		page, err := client.Records(ctx, crm.Origin{Term: fence}, crm.RecordFilter{Limit: l.cfg.PageSize, Offset: offset})
		l.deps.OnCallResult(l.name, began, fence, false, err)
		if err != nil {
			return nil, err
		}
		offset += len(page)
		added := 0
		for _, record := range page {
			if id := crmID(record); !seen[id] {
				seen[id] = true
				records = append(records, record)
				added++
			}
		}
		switch {
		case added == 0, len(page) != l.cfg.PageSize && complete(units, records):
			return records, nil
		case len(records) > l.cfg.MaxRecords:
			return nil, fmt.Errorf("list records: more than %d", l.cfg.MaxRecords)
		}
	}
}

// complete reports whether all accepted units are among the records.
func complete(units []inventory.UnitRef, records []model.DeploymentRecord) bool {
	return len(compare(units, units, records).missing) == 0
}
