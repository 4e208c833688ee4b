package fleet

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// defaultEvents is how many events a list without ?limit holds.
const defaultEvents = 500

// ListEvents returns events, oldest first. ?limit keeps the newest.
func ListEvents(rq web.Request) error {
	q, err := eventQuery(rq)
	if err != nil {
		return err
	}
	if q.Kind, err = rq.QueryName("kind"); err != nil {
		return err
	}
	switch q.Kind {
	case "", model.EventAboutDeployment, model.EventAboutCluster, model.EventAboutPackage, model.EventAboutNode:
	default:
		return web.InvalidField("kind", "query parameter kind must be deployment, cluster, package or node, not %q", web.Printable([]byte(q.Kind)))
	}
	if q.Name, err = rq.QueryName("name"); err != nil {
		return err
	}
	if q.Cluster, err = rq.QueryName("cluster"); err != nil {
		return err
	}
	return answerEvents(rq, q, nil)
}

// DeploymentEvents returns the events of one deployment. The events of a deleted deployment
// are kept for a while.
func DeploymentEvents(rq web.Request, key string) error {
	q, err := eventQuery(rq)
	if err != nil {
		return err
	}
	q.Kind, q.Name = model.EventAboutDeployment, key
	return answerEvents(rq, q, storage.DeploymentKey(key))
}

// ClusterEvents returns the events of one cluster.
func ClusterEvents(rq web.Request, name string) error {
	q, err := eventQuery(rq)
	if err != nil {
		return err
	}
	q.Kind, q.Name = model.EventAboutCluster, name
	return answerEvents(rq, q, storage.ClusterKey(name))
}

// eventQuery reads the filters that all event lists share.
func eventQuery(rq web.Request) (storage.EventQuery, error) {
	q := storage.EventQuery{NewestFirst: true, Limit: defaultEvents}
	var err error
	if q.Types, err = queryEventTypes(rq); err != nil {
		return q, err
	}
	if q.Text, _, err = rq.Query("text"); err != nil {
		return q, err
	}
	if q.By, _, err = rq.Query("by"); err != nil {
		return q, err
	}
	if q.Before, err = querySequence(rq, "before"); err != nil {
		return q, err
	}
	if q.Reason, err = rq.QueryName("reason"); err != nil {
		return q, err
	}
	limit, given, err := rq.QueryCount("limit")
	if err != nil {
		return q, err
	}
	if given {
		q.Limit = min(limit, storage.MaxEvents)
		if limit == 0 {
			return q, web.InvalidField("limit", "query parameter limit must be at least 1")
		}
	}
	return q, eventsSince(rq, &q)
}

// queryEventTypes reads ?type=Warning&type=Alarm, or ?type=Warning,Alarm. An event matches if it
// has any of the types.
func queryEventTypes(rq web.Request) ([]model.EventType, error) {
	const name = "type"
	names, err := rq.QueryList(name)
	types := make([]model.EventType, len(names))
	for i, text := range names {
		switch types[i] = model.EventType(text); types[i] {
		case model.EventNormal, model.EventWarning, model.EventAlarm:
		default:
			return nil, web.InvalidField(name, "query parameter %s must be Normal, Warning or Alarm, or several of them, not %q", name, web.Printable([]byte(text)))
		}
	}
	return types, err
}

// querySequence reads an event's sequence number, or 0 if the parameter is absent.
func querySequence(rq web.Request, name string) (uint64, error) {
	text, given, err := rq.Query(name)
	if err != nil || !given {
		return 0, err
	}
	sequence, err := strconv.ParseUint(text, 10, 64)
	if err != nil || sequence == 0 {
		return 0, web.InvalidField(name, "query parameter %s must be the sequence of an event, not %q", name, web.Printable([]byte(text)))
	}
	return sequence, nil
}

// eventsSince reads ?since=, which is the sequence number of a known event, a date, a time, or an age.
func eventsSince(rq web.Request, q *storage.EventQuery) error {
	const name = "since"
	text, given, err := rq.Query(name)
	if err != nil || !given {
		return err
	}
	if sequence, err := strconv.ParseUint(text, 10, 64); err == nil {
		q.After = sequence
		return nil
	}
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if at, err := time.Parse(layout, text); err == nil {
			q.Since = at
			return nil
		}
	}
	if ago, err := time.ParseDuration(text); err == nil && ago >= 0 {
		q.Since = time.Now().Add(-ago)
		return nil
	}
	return web.InvalidField(name, "query parameter %s must be the sequence of an event, a date such as 2026-01-02, a time such as 2026-01-02T15:04:05Z, or how long ago, such as 1h, not %q",
		name, web.Printable([]byte(text)))
}

// answerEvents responds with the events that q selects, oldest first. owner is the storage key of the deployment or
// cluster that the events are about, or nil. If there are no events and that document does not exist, the response is
// "not found".
func answerEvents(rq web.Request, q storage.EventQuery, owner []byte) error {
	var docs [][]byte
	exists := true
	err := rq.Read(func(r storage.Reader) error {
		docs = docs[:0]
		err := storage.ListEvents(r, q, func(_ model.Event, doc []byte) (bool, error) {
			docs = append(docs, bytes.Clone(doc))
			return true, nil
		})
		if err != nil || owner == nil || len(docs) > 0 {
			return err
		}
		doc, err := r.Get(owner)
		exists = doc != nil
		return err
	})
	if err != nil {
		return err
	}
	if !exists {
		return model.Errorf(model.CodeNotFound, "%s %q does not exist", q.Kind, q.Name)
	}
	slices.Reverse(docs)
	return answerDocuments(rq, docs)
}

// answerDocuments responds with documents that are already JSON.
func answerDocuments(rq web.Request, docs [][]byte) error {
	body := append([]byte{'['}, bytes.Join(docs, []byte(web.ItemSeparator))...)
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, ']', '\n'))
}
