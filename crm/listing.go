package crm

import "github.com/oprc/oprc-pm/model"

// recordPage is the page size for listing all records.
const recordPage = 500

// maxRecords limits a list of all records, so that a CRM with endless pages cannot exhaust memory.
const maxRecords = 200_000

// listRecords fetches the records that match a filter. If the filter has a limit, it returns one page as the CRM sends
// it. Otherwise it reads page by page, keeps each id once, and stops when the number of records reaches the parameter
// most. Offsets shift if units are created or deleted meanwhile, so the result may miss a record.
func listRecords(filter RecordFilter, most int, ask func(RecordFilter) ([]model.DeploymentRecord, error)) ([]model.DeploymentRecord, error) {
	if filter.Limit > 0 {
		page, err := ask(filter)
		return append([]model.DeploymentRecord{}, page...), err
	}
	records := []model.DeploymentRecord{}
	known := map[string]bool{}
	filter.Limit = recordPage
	for {
		page, err := ask(filter)
		if err != nil {
			return nil, err
		}
		before := len(records)
		for i := range page {
			if id := page[i].ID; usableID(id) && !known[id] {
				known[id] = true
				records = append(records, page[i])
			}
		}
		// A short page is not the end, because the CRM's own limit may be smaller. A CRM that
		// ignores the limit has sent everything, and one that ignores the offset sends the same
		// page again.
		if len(records) == before || len(page) > filter.Limit || len(records) >= most {
			return records, nil
		}
		filter.Offset += len(page)
	}
}
