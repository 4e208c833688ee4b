package fleet

import (
	"math"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListRecords asks the CRMs for their records of the units that they run. An unknown cluster is invalid input.
func ListRecords(rq web.Request) error {
	q, err := recordQuery(rq)
	if err != nil {
		return err
	}
	return answerRecords(rq, q)
}

// ListClassRuntimes is like ListRecords, but returns an empty list for an unknown cluster, as existing clients expect.
func ListClassRuntimes(rq web.Request) error {
	q, err := recordQuery(rq)
	if err != nil {
		return err
	}
	if q.Cluster != "" {
		if _, known := rq.Node.Clusters.Cluster(q.Cluster); !known {
			return rq.AnswerValue([]model.DeploymentRecord{})
		}
	}
	return answerRecords(rq, q)
}

// recordQuery reads the filters of the record lists.
func recordQuery(rq web.Request) (q model.RecordQuery, err error) {
	if q.Package, err = rq.QueryAlias("package_name", "package"); err != nil {
		return q, err
	}
	for _, parameter := range []struct {
		name  string
		value *string
	}{
		{"cluster", &q.Cluster}, {"class_key", &q.Class}, {"environment", &q.Environment}, {"status", &q.Status},
	} {
		if *parameter.value, err = rq.QueryName(parameter.name); err != nil {
			return q, err
		}
	}
	return q, nil
}

// answerRecords queries the CRMs. If only one cluster was queried and it does not respond, the
// request fails. Otherwise a header lists the missing clusters.
func answerRecords(rq web.Request, q model.RecordQuery) error {
	limit, limited, err := rq.QueryCount("limit")
	if err != nil {
		return err
	}
	offset, _, err := rq.QueryCount("offset")
	if err != nil {
		return err
	}
	units, err := rq.VisibleUnits()
	if err != nil {
		return err
	}
	if limited && units == nil { // a tenant's page may lie anywhere in the whole list
		q.First = min(offset, math.MaxInt-limit) + limit
	}
	list := model.RecordList{}
	if rq.Node.Records != nil {
		ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
		defer ctx.Release()
		if list, err = rq.Node.Records.List(ctx, q); err != nil {
			return err
		}
	}
	if units != nil {
		list.Records = slices.DeleteFunc(list.Records, func(r model.DeploymentRecord) bool { return !units[r.ID] && !units[r.DeploymentUnitID] })
	}
	if q.Cluster != "" && len(list.Failed) > 0 && len(list.Records) == 0 {
		return &list.Failed[0]
	}
	setFailedClusters(rq, list.Failed)
	records := list.Records[min(offset, len(list.Records)):]
	if limited {
		records = records[:min(limit, len(records))]
	}
	return rq.AnswerValue(records)
}

// GetRecord returns a CRM's record of one unit, by the id of the unit or the key of its deployment.
func GetRecord(rq web.Request) error {
	id, cluster, err := unitAddress(rq)
	if err != nil {
		return err
	}
	if id, err = resolveUnitID(rq, id, cluster); err != nil {
		return err
	}
	if err := rq.RequireVisibleUnit(id); err != nil {
		return err
	}
	if rq.Node.Records == nil {
		return noCRM()
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return rq.AnswerResult(rq.Node.Records.Get(ctx, id, cluster))
}

// unitAddress reads the id from the path, and ?env= or its alias ?cluster=.
func unitAddress(rq web.Request) (id, cluster string, err error) {
	if id, err = rq.PathParam("id"); err != nil {
		return "", "", err
	}
	if cluster, err = rq.QueryName("env"); err != nil || cluster != "" {
		return id, cluster, err
	}
	cluster, err = rq.QueryName("cluster")
	return id, cluster, err
}

// resolveUnitID returns the id of the unit that a request refers to. The request may give a deployment's key in place
// of a unit's id, because the response to a POST of a deployment calls the key "id". A key means the deployment's
// newest unit, in the given cluster if one is named.
func resolveUnitID(rq web.Request, id, cluster string) (string, error) {
	var units []model.UnitStatus
	_, err := rq.View(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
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

// DeploymentStatus returns the status of a deployment or a unit. A deployment is named by its
// key, and its status comes from the recorded state. A unit is named by its id, or by its
// deployment's key and its cluster, and its status comes from its CRM.
func DeploymentStatus(rq web.Request) error {
	id, cluster, err := unitAddress(rq)
	if err != nil {
		return err
	}
	if cluster == "" {
		answer, found, err := recordedStatus(rq, id)
		if err != nil {
			return err
		}
		if found {
			return rq.AnswerValue(answer)
		}
	} else if id, err = resolveUnitID(rq, id, cluster); err != nil {
		return err
	}
	if err := rq.RequireVisibleUnit(id); err != nil {
		return err
	}
	if rq.Node.Records == nil {
		return noCRM()
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return rq.AnswerResult(rq.Node.Records.Status(ctx, id, cluster))
}

// recordedStatus returns a deployment's recorded state, in the format that CRMs use for units.
func recordedStatus(rq web.Request, key string) (answer statusAnswer, found bool, err error) {
	var d model.Deployment
	var units []model.UnitStatus
	err = rq.Read(func(r storage.Reader) error {
		if d, found, err = web.ReadDeployment(r, key); err != nil || !found {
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
	if text := whyNotRunning(d); text != "" {
		answer.Message = &text
	}
	if d.UpdatedAt != nil {
		answer.LastUpdated = d.UpdatedAt.UTC().Format(time.RFC3339Nano)
	}
	return answer, true, nil
}

// whyNotRunning returns the deployment's own message about why it is not running.
func whyNotRunning(d model.Deployment) string {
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
