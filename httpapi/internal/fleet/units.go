package fleet

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListUnits returns the stored unit records of one deployment. A deployment has few: one per
// cluster, or two while one replaces another.
func ListUnits(rq web.Request, key string) error {
	var body []byte
	found := false
	err := rq.Read(func(r storage.Reader) error {
		doc, err := r.Get(storage.DeploymentKey(key))
		if err != nil {
			return err
		}
		found = doc != nil
		body, err = appendUnits(append(body[:0], '['), r, key)
		body = append(body, ']')
		return err
	})
	if err != nil {
		return err
	}
	if !found {
		return model.Errorf(model.CodeNotFound, "deployment %q does not exist", key)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, body)
}

// ListAllUnits returns the unit records of all deployments, in the order of the deployments' keys.
func ListAllUnits(rq web.Request) error {
	return rq.AnswerList(web.Listing{Unpaged: true, Scan: func(r storage.Reader, from string, visit storage.Visit) error {
		var items []byte
		return storage.ListDeployments(r, storage.DeploymentQuery{}, from, func(key string, _ []byte) (_ bool, err error) {
			if items, err = appendUnits(items[:0], r, key); err != nil || len(items) == 0 {
				return true, err
			}
			return visit(key, items)
		})
	}})
}

// appendUnits appends the unit records of a deployment as the items of a list.
func appendUnits(body []byte, r storage.Reader, key string) ([]byte, error) {
	start := len(body)
	err := storage.ListUnits(r, key, func(_ storage.UnitRef, record []byte) (bool, error) {
		if len(body) > start {
			body = append(body, web.ItemSeparator...)
		}
		body = appendWithVerdict(body, record)
		return true, nil
	})
	return body, err
}

// appendWithVerdict appends a stored unit record, with the added JSON field "verdict" from UnitStatus.Verdict. It
// copies the stored bytes, so fields that only a later release knows are kept.
func appendWithVerdict(body, record []byte) []byte {
	unit, err := model.ParseUnit(record)
	end := bytes.LastIndexByte(record, '}')
	if err != nil || end < 0 {
		return append(body, record...)
	}
	verdict, _ := json.Marshal(unit.Verdict()) // texts always encode
	body = append(append(body, record[:end]...), `,"verdict":`...)
	return append(append(body, verdict...), '}')
}

// ListClusterUnits returns the unit records of all deployments in one cluster.
func ListClusterUnits(rq web.Request, name string) error {
	var docs [][]byte
	exists := true
	err := rq.Read(func(r storage.Reader) error {
		docs = docs[:0]
		err := storage.UnitsOnCluster(r, name, func(deployment, unit string) (bool, error) {
			record, err := r.Get(storage.UnitKey(deployment, name, unit))
			if err == nil && record != nil {
				docs = append(docs, appendWithVerdict(nil, record))
			}
			return true, err
		})
		if err != nil || len(docs) > 0 {
			return err
		}
		doc, err := r.Get(storage.ClusterKey(name))
		exists = doc != nil
		return err
	})
	switch {
	case err != nil:
		return err
	case !exists:
		return web.ClusterMissing(name)
	}
	return answerDocuments(rq, docs)
}

// GetClusterMappings returns, for each cluster, the id that the deployment has in that cluster's CRM. An unknown
// deployment has empty maps, as existing clients expect.
func GetClusterMappings(rq web.Request, key string) error {
	var units []model.UnitStatus
	err := rq.Read(func(r storage.Reader) (err error) {
		units, err = storage.DecodeUnits(r, key)
		return err
	})
	if err != nil {
		return err
	}
	mapped := mappedUnits(units)
	body := append([]byte(`{"deployment_key":`), web.AppendJSONString(nil, key, false)...)
	for _, name := range []string{"cluster_ids", "env_ids"} {
		body = append(body, `,"`+name+`":{`...)
		for i, unit := range mapped {
			if i > 0 {
				body = append(body, ',')
			}
			body = append(web.AppendJSONString(body, unit.Cluster, false), ':')
			body = web.AppendJSONString(body, unit.CRMID, false)
		}
		body = append(body, '}')
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '}', '\n'))
}

// mappedUnits returns one unit per cluster, chosen among the units that have an id in the cluster's CRM. If one unit is
// replacing another, it returns the replacement.
func mappedUnits(units []model.UnitStatus) []model.UnitStatus {
	units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.CRMID == "" })
	rank := func(u model.UnitStatus) uint64 {
		if u.Phase == model.UnitDeleting {
			return 0
		}
		return u.Generation + 1
	}
	slices.SortStableFunc(units, func(a, b model.UnitStatus) int {
		switch {
		case a.Cluster < b.Cluster:
			return -1
		case a.Cluster > b.Cluster:
			return 1
		case rank(a) > rank(b):
			return -1
		case rank(a) < rank(b):
			return 1
		}
		return 0
	})
	return slices.CompactFunc(units, func(a, b model.UnitStatus) bool { return a.Cluster == b.Cluster })
}
