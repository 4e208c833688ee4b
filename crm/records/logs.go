package records

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// podLog is the log of one pod while a response is being built.
type podLog struct {
	crm.LogRequest
	cluster string
	lines   []model.LogLine
	cut     bool
	err     error
}

// Logs reads the logs of the pods of units. A log that cannot be read becomes a note; it is an
// error only if none can be read.
func (r *Reader) Logs(ctx context.Context, units []model.UnitStatus, q model.LogQuery) (model.Logs, error) {
	logs := model.Logs{Lines: []model.LogLine{}, Notes: []string{}}
	cursor, err := parseLogCursor(q.After)
	if err != nil {
		return logs, err
	}
	pods, failures := r.logPods(ctx, units, q.DataGrid)
	if len(pods) > model.MaxLogPods {
		logs.Notes = append(logs.Notes, fmt.Sprintf("%d of %d pods are shown, first those that are not ready or have restarted", model.MaxLogPods, len(pods)))
		pods = pods[:model.MaxLogPods]
	}
	var reading sync.WaitGroup
	for _, p := range pods {
		p.Previous, p.Tail, p.After = q.Previous, cmp.Or(q.Tail, model.DefaultLogLines), cursor[p.key()]
		if q.After != "" {
			p.Tail = model.MaxLogLines
		}
		reading.Go(func() {
			p.err = askAs(ctx, r, p.cluster, func(ctx context.Context, c crm.LogReader) (err error) {
				p.lines, p.cut, err = c.Log(ctx, p.LogRequest)
				return err
			})
		})
	}
	reading.Wait()
	answered := false
	for _, p := range pods {
		if call, is := errors.AsType[*crm.CallError](p.err); is && (call.Status == http.StatusUnprocessableEntity || call.Class == crm.ClassNotFound) {
			// The container has not started, has never restarted, or is gone.
			logs.Notes = append(logs.Notes, strings.TrimPrefix(call.Reason, "Kubernetes refuses: "))
		} else if p.err != nil {
			failures = append(failures, refusal(p.cluster, p.err))
			continue
		}
		answered = true
		if p.cut || q.After != "" && len(p.lines) == p.Tail {
			logs.Notes = append(logs.Notes, "pod "+p.Pod+" logged more than fits into one response: older lines are omitted")
		}
		for _, line := range p.lines {
			line.Cluster = p.cluster
			logs.Lines = append(logs.Lines, line)
			if line.Time.After(cursor[p.key()]) {
				cursor[p.key()] = line.Time
			}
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
func (r *Reader) logPods(ctx context.Context, units []model.UnitStatus, dataGrid bool) (pods []*podLog, failures []error) {
	sources, errs := make([][]crm.LogSource, len(units)), make([]error, len(units))
	var listing sync.WaitGroup
	for i := range units {
		listing.Go(func() {
			errs[i] = askAs(ctx, r, units[i].Cluster, func(ctx context.Context, c crm.LogReader) (err error) {
				sources[i], err = c.LogSources(ctx, cmp.Or(units[i].CRMID, units[i].ID), dataGrid)
				return err
			})
		})
	}
	listing.Wait()
	var healthy []*podLog
	for i := range units {
		if errs[i] != nil && crm.ClassOf(errs[i]) != crm.ClassNotFound {
			failures = append(failures, refusal(units[i].Cluster, errs[i]))
		}
		for _, source := range sources[i] {
			if p := (&podLog{LogRequest: crm.LogRequest{LogSource: source}, cluster: units[i].Cluster}); source.Troubled {
				pods = append(pods, p)
			} else {
				healthy = append(healthy, p)
			}
		}
	}
	return append(pods, healthy...), failures
}

// logCursor holds the time of the last line that a client got, by podLog.key. Each pod has its own
// time, because the clocks of machines differ. The client keeps the cursor, so any node can serve
// the next request.
type logCursor map[uint64]time.Time

func (p *podLog) key() uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(p.cluster + "/" + p.Pod))
	return hash.Sum64()
}

const cursorEntryBytes = 16

// encode keeps the entries of the given pods. It also keeps the newest other entries, because their
// cluster may answer again.
func (c logCursor) encode(pods []*podLog) string {
	var raw []byte
	for i, key := range slices.SortedFunc(maps.Keys(c), func(a, b uint64) int { return c[b].Compare(c[a]) }) {
		if i < 2*model.MaxLogPods || slices.ContainsFunc(pods, func(p *podLog) bool { return p.key() == key }) {
			raw = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(raw, key), uint64(c[key].UnixNano()))
		}
	}
	return "c" + base64.RawURLEncoding.EncodeToString(raw) // never empty
}

func parseLogCursor(text string) (logCursor, error) {
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(text, "c"))
	if err != nil || len(raw)%cursorEntryBytes != 0 {
		return nil, model.Invalid([]model.Problem{{Path: "after", Message: "must be the \"next\" value of an earlier response"}})
	}
	c := logCursor{}
	for entry := range slices.Chunk(raw, cursorEntryBytes) {
		c[binary.BigEndian.Uint64(entry)] = time.Unix(0, int64(binary.BigEndian.Uint64(entry[8:])))
	}
	return c, nil
}
