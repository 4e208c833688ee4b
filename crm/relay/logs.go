package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// podLog is the log of one pod while a response is being built.
type podLog struct {
	kube.LogRequest
	cluster string
	// position is the last line that the client has received. The method read advances it to the end of the new lines.
	position logPosition
	lines    []model.LogLine
	// gap is true if some lines between the client's position and the new lines are missing.
	gap bool
	err error
}

// read reads the lines after the pod's position. following is true if the client has read before.
func (p *podLog) read(ctx context.Context, c crm.Pods, following bool) error {
	known := !p.position.time.IsZero()
	if known {
		p.After = p.position.time.Add(-logOverlap)
	}
	all, cut, err := c.Log(ctx, p.LogRequest)
	if err != nil {
		return err
	}
	var found bool
	p.lines, found = p.position.rest(all)
	cut = !found && (cut || following && len(all) == p.Tail)
	if following && !found && !cut && !p.Previous && (known || p.Unhealthy) {
		// The container may have restarted since the last request. The last lines of the previous container matter
		// most, so read its log too.
		request := p.LogRequest
		request.Previous = true
		// Until the next container starts, Kubernetes returns the same log for the current and the previous container.
		// Do not add it twice.
		if earlier, _, err := c.Log(ctx, request); err == nil && len(earlier) > 0 && (len(all) == 0 || earlier[0] != all[0]) {
			var last []model.LogLine
			last, found = p.position.rest(earlier)
			p.lines, all = slices.Concat(last, all), slices.Concat(earlier, all)
		}
	}
	p.gap = cut || known && !found
	if len(all) > 0 {
		p.position = endOf(all)
	}
	return nil
}

// Logs reads the logs of the pods of units. If a log cannot be read, a message in the result's Notes says so. Logs
// returns an error for that only if no log can be read.
func (r *Relay) Logs(ctx context.Context, units []model.UnitStatus, q model.LogQuery) (model.Logs, error) {
	logs := model.Logs{Lines: []model.LogLine{}, Notes: []string{}}
	cursor, err := parseLogCursor(q.After)
	if err != nil {
		return logs, err
	}
	pods, failures := r.logPods(ctx, units, q.DataGrid)
	if before := len(cursor); len(failures) == 0 {
		listed := make(map[uint64]bool, len(pods))
		for _, p := range pods {
			listed[p.key()] = true
		}
		if maps.DeleteFunc(cursor, func(key uint64, _ logPosition) bool { return !listed[key] }); len(cursor) < before {
			logs.Notes = append(logs.Notes, "a pod has been deleted with its log: its last lines may be missing")
		}
	}
	if len(pods) > model.MaxLogPods {
		logs.Notes = append(logs.Notes, fmt.Sprintf("%d of %d pods are shown, first those that are not ready or have restarted", model.MaxLogPods, len(pods)))
		pods = pods[:model.MaxLogPods]
	}
	var reading sync.WaitGroup
	for _, p := range pods {
		p.Previous, p.Tail, p.position = q.Previous, cmp.Or(q.Tail, model.DefaultLogLines), cursor[p.key()]
		if q.After != "" {
			p.Tail = model.MaxLogLines
		}
		reading.Go(func() {
			_, p.err = askPods(ctx, r, p.cluster, func(ctx context.Context, c crm.Pods) (any, error) { return nil, p.read(ctx, c, q.After != "") })
		})
	}
	reading.Wait()
	answered := false
	for _, p := range pods {
		if call, is := errors.AsType[*crm.CallError](p.err); is && (call.Status == http.StatusUnprocessableEntity || call.Class == crm.ClassNotFound) {
			// The container has not started, has never restarted, or is gone.
			logs.Notes = append(logs.Notes, strings.TrimPrefix(call.Message, kube.RefusalPrefix))
		} else if p.err != nil {
			failures = append(failures, toAPIError(p.cluster, p.err))
			continue
		}
		answered = true
		if p.gap {
			logs.Notes = append(logs.Notes, "lines of pod "+p.Pod+" may be missing: it logged more than fits into one response, or Kubernetes has dropped them")
		}
		for _, line := range p.lines {
			line.Cluster = p.cluster
			logs.Lines = append(logs.Lines, line)
		}
		if len(p.lines) > 0 {
			cursor[p.key()] = p.position
		}
	}
	if len(failures) > 0 && !answered {
		return logs, failures[0]
	}
	for _, err := range failures {
		logs.Notes = append(logs.Notes, err.Error())
	}
	if len(pods) == 0 {
		logs.Notes = append(logs.Notes, "there are no such pods; WebAssembly functions write to the log of the data grid")
	}
	slices.SortStableFunc(logs.Lines, func(a, b model.LogLine) int { return a.Time.Compare(b.Time) })
	slices.Sort(logs.Notes)
	logs.Notes, logs.Next = slices.Compact(logs.Notes), cursor.encode(pods)
	return logs, nil
}

// logPods lists the pods of units, unhealthy pods first.
func (r *Relay) logPods(ctx context.Context, units []model.UnitStatus, dataGrid bool) (pods []*podLog, failures []error) {
	sources, errs := make([][]kube.LogSource, len(units)), make([]error, len(units))
	var listing sync.WaitGroup
	for i := range units {
		listing.Go(func() {
			sources[i], errs[i] = askPods(ctx, r, units[i].Cluster, func(ctx context.Context, c crm.Pods) ([]kube.LogSource, error) {
				return c.LogSources(ctx, cmp.Or(units[i].CRMID, units[i].ID), dataGrid)
			})
		})
	}
	listing.Wait()
	var healthy []*podLog
	for i := range units {
		if errs[i] != nil && crm.ClassOf(errs[i]) != crm.ClassNotFound {
			failures = append(failures, toAPIError(units[i].Cluster, errs[i]))
		}
		for _, source := range sources[i] {
			if p := (&podLog{LogRequest: kube.LogRequest{LogSource: source}, cluster: units[i].Cluster}); source.Unhealthy {
				pods = append(pods, p)
			} else {
				healthy = append(healthy, p)
			}
		}
	}
	return append(pods, healthy...), failures
}

// key identifies the pod in a cursor.
func (p *podLog) key() uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(p.cluster + "/" + p.Pod))
	return hash.Sum64()
}
