package httpapi

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// handleListRecords returns the records in the CRMs. An unknown cluster is invalid input.
func (s *Server) handleListRecords(rq request) error {
	q, err := rq.recordQuery()
	if err != nil {
		return err
	}
	return rq.answerRecords(q)
}

// handleListClassRuntimes is handleListRecords for existing clients: an unknown cluster has no
// records.
func (s *Server) handleListClassRuntimes(rq request) error {
	q, err := rq.recordQuery()
	if err != nil {
		return err
	}
	if q.Cluster != "" {
		if _, known := s.deps.Clusters.Cluster(q.Cluster); !known {
			return rq.answerValue([]model.DeploymentRecord{})
		}
	}
	return rq.answerRecords(q)
}

// recordQuery reads the filters of the record lists.
func (rq request) recordQuery() (q model.RecordQuery, err error) {
	for _, parameter := range []struct {
		name  string
		value *string
	}{
		{"cluster", &q.Cluster}, {"package_name", &q.Package}, {"class_key", &q.Class},
		{"environment", &q.Environment}, {"status", &q.Status},
	} {
		if *parameter.value, err = rq.queryName(parameter.name); err != nil {
			return q, err
		}
	}
	return q, nil
}

// answerRecords queries the CRMs. If only one cluster was queried and it does not respond, the
// request fails. Otherwise a header lists the missing clusters.
func (rq request) answerRecords(q model.RecordQuery) error {
	limit, limited, err := rq.queryCount("limit")
	if err != nil {
		return err
	}
	offset, _, err := rq.queryCount("offset")
	if err != nil {
		return err
	}
	list := model.RecordList{}
	if rq.s.deps.Records != nil {
		ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
		defer ctx.release()
		if list, err = rq.s.deps.Records.List(ctx, q); err != nil {
			return err
		}
	}
	units, err := rq.shownUnits()
	if err != nil {
		return err
	}
	if units != nil {
		list.Records = slices.DeleteFunc(list.Records, func(r model.DeploymentRecord) bool { return !units[r.ID] && !units[r.DeploymentUnitID] })
	}
	if q.Cluster != "" && len(list.Failed) > 0 && len(list.Records) == 0 {
		return &list.Failed[0]
	}
	rq.setFailedClusters(list.Failed)
	records := list.Records[min(offset, len(list.Records)):]
	if limited {
		records = records[:min(limit, len(records))]
	}
	return rq.answerValue(records)
}

// handleGetRecord returns one record, by the id of its unit or the key of its deployment.
func (s *Server) handleGetRecord(rq request) error {
	id, cluster, err := rq.unitAddress()
	if err != nil {
		return err
	}
	if id, err = rq.unitMeant(id, cluster); err != nil {
		return err
	}
	if err := rq.mayHear(id); err != nil {
		return err
	}
	if s.deps.Records == nil {
		return noCRM()
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	record, err := s.deps.Records.Get(ctx, id, cluster)
	if err != nil {
		return err
	}
	return rq.answerValue(record)
}

// unitAddress reads the id from the path, and ?env= or its alias ?cluster=.
func (rq request) unitAddress() (id, cluster string, err error) {
	if id, err = rq.pathParam("id"); err != nil {
		return "", "", err
	}
	if cluster, err = rq.queryName("env"); err != nil || cluster != "" {
		return id, cluster, err
	}
	cluster, err = rq.queryName("cluster")
	return id, cluster, err
}

// unitMeant returns the id of the unit that a request refers to. The request may give a
// deployment's key instead, because a POST of a deployment returns that as the id. It then refers
// to the deployment's newest unit, in the given cluster if one is named.
func (rq request) unitMeant(id, cluster string) (string, error) {
	var units []model.UnitStatus
	_, err := rq.view(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		units, err = storage.DecodeUnits(r, id)
		return err
	})
	var newest *model.UnitStatus
	for i := range units {
		unit := &units[i]
		if cluster != "" && unit.Cluster != cluster {
			continue
		}
		// Choose a unit that is being deleted only if no other is left.
		if newest == nil || newerUnit(unit, newest) {
			newest = unit
		}
	}
	if newest == nil {
		return id, err
	}
	return newest.ID, err
}

func newerUnit(unit, than *model.UnitStatus) bool {
	if goes, went := unit.Phase == model.UnitDeleting, than.Phase == model.UnitDeleting; goes != went {
		return went
	}
	return unit.Generation > than.Generation
}

func noCRM() error {
	return model.Errorf(model.CodeClusterUnavailable, "there is no cluster to query")
}

// statusAnswer is the state of a unit or, with Units, of a deployment.
type statusAnswer struct {
	ID      string  `json:"id"`
	Status  string  `json:"status"`
	Phase   string  `json:"phase"`
	Message *string `json:"message"`
	// LastUpdated is RFC 3339.
	LastUpdated string             `json:"last_updated"`
	Condition   string             `json:"condition,omitempty"`
	Units       []model.UnitStatus `json:"units,omitempty"`
}

// handleDeploymentStatus returns the status of a deployment or a unit. A deployment is named by its
// key, and its status comes from the recorded state. A unit is named by its id, or by its
// deployment's key and its cluster, and its status comes from its CRM.
func (s *Server) handleDeploymentStatus(rq request) error {
	id, cluster, err := rq.unitAddress()
	if err != nil {
		return err
	}
	if cluster == "" {
		answer, found, err := rq.recordedStatus(id)
		if err != nil {
			return err
		}
		if found {
			return rq.answerValue(answer)
		}
	} else if id, err = rq.unitMeant(id, cluster); err != nil {
		return err
	}
	if err := rq.mayHear(id); err != nil {
		return err
	}
	if s.deps.Records == nil {
		return noCRM()
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	status, err := s.deps.Records.Status(ctx, id, cluster)
	if err != nil {
		return err
	}
	return rq.answerValue(status)
}

// recordedStatus returns a deployment's recorded state, in the format that CRMs use for units.
func (rq request) recordedStatus(key string) (answer statusAnswer, found bool, err error) {
	opts, err := rq.readOptions()
	if err != nil {
		return answer, false, err
	}
	var d model.Deployment
	var units []model.UnitStatus
	_, err = rq.view(opts, func(r storage.Reader) error {
		if d, found, err = readDeployment(r, key); err != nil || !found {
			return err
		}
		units, err = storage.DecodeUnits(r, key)
		return err
	})
	if err != nil || !found {
		return answer, false, err
	}
	answer = statusAnswer{ID: key, Phase: string(d.Condition), Condition: string(d.Condition), Units: units}
	if d.Condition == "" {
		answer.Phase, answer.Condition = string(model.DeploymentPending), string(model.DeploymentPending)
	}
	switch d.Condition {
	case model.DeploymentRunning:
		answer.Status = "Running"
	case model.DeploymentDown, model.DeploymentDeleted:
		answer.Status = "Down"
	default:
		answer.Status = "Pending"
	}
	if text := whyNot(d); text != "" {
		answer.Message = &text
	}
	if d.UpdatedAt != nil {
		answer.LastUpdated = d.UpdatedAt.UTC().Format(time.RFC3339Nano)
	}
	return answer, true, nil
}

// whyNot returns the deployment's own message about why it is not running.
func whyNot(d model.Deployment) string {
	if d.Status != nil && d.Status.LastError != "" {
		return d.Status.LastError
	}
	i := slices.IndexFunc(d.Conditions, func(c model.Condition) bool {
		return c.Status != model.ConditionTrue && c.Message != ""
	})
	if i < 0 {
		return ""
	}
	return d.Conditions[i].Message
}
