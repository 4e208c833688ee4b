package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// inspect sends a diagnostic request to the node with the given id or name, and returns the response. "" means this
// node.
func (s *Service) inspect(ctx context.Context, node string, question diagnosis.Question) ([]byte, error) {
	if node == "" || node == s.cfg.Cluster.NodeName || node == s.backend.store.Status().NodeID {
		return s.answer(ctx, question)
	}
	if s.backend.inspect == nil {
		if st := s.backend.store.Status(); node == st.LeaderID && st.LeaderHTTPAddr != "" {
			node = st.LeaderHTTPAddr
		}
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node can't reach other nodes: ask %s itself (--server)", node)
	}
	data, err := json.Marshal(question)
	if err != nil {
		return nil, fmt.Errorf("encode the question: %w", err)
	}
	return s.backend.inspect(ctx, node, data)
}

// inspected serves a diagnostic request that another node has forwarded. That node has already authorized the caller.
func (s *Service) inspected(ctx context.Context, data []byte) ([]byte, error) {
	if !s.up.Load() {
		return nil, model.Errorf(model.CodeUnavailable, "this node is starting")
	}
	var question diagnosis.Question
	if err := json.Unmarshal(data, &question); err != nil {
		return nil, model.Errorf(model.CodeInvalid, "the question cannot be read: %v", err)
	}
	return s.answer(ctx, question)
}

func (s *Service) answer(ctx context.Context, question diagnosis.Question) ([]byte, error) {
	switch question.Topic {
	case diagnosis.AboutLogLevel:
		return s.changeLogLevel(question)
	case diagnosis.AboutProfile:
		var out strings.Builder
		err := diagnosis.Profile(ctx, &out, question.Profile, question.Duration)
		return []byte(out.String()), err
	case diagnosis.AboutWebhooks:
		return json.Marshal(s.webhooks.List())
	case diagnosis.AboutWebhookTest:
		result, err := s.webhooks.Test(ctx, question.Webhook)
		if err != nil {
			return nil, err
		}
		return json.Marshal(result)
	case diagnosis.AboutPruning:
		return s.pruneModules(ctx, question.DryRun)
	case diagnosis.AboutTrends:
		return json.Marshal(s.trends.Minutes())
	case diagnosis.AboutVitals:
		return json.Marshal(s.monitor.Vitals())
	case diagnosis.AboutReport:
		return diagnosis.Report(ctx, s.live.Load().Masker(), s.reportParts(question.Duration))
	}
	return nil, model.Errorf(model.CodeFailedPrecondition, "this node runs release %s, which does not know the question about %q", s.deps.Build.Version, question.Topic)
}

func (s *Service) changeLogLevel(question diagnosis.Question) ([]byte, error) {
	answer := diagnosis.LogLevel{Node: s.cfg.Cluster.NodeName}
	if question.Level == "" {
		s.deps.Log.level.clearOverride()
	} else {
		level, err := levelOf(config.LogLevel(question.Level))
		if err != nil {
			return nil, model.Errorf(model.CodeInvalid, "%v", err)
		}
		answer.Until = new(s.deps.Log.level.override(level, question.Duration).UTC())
	}
	answer.Level = strings.ToLower(s.deps.Log.level.Level().String())
	// Log at the new level, so that the line is not filtered out.
	s.logger.Log(context.Background(), max(s.deps.Log.level.Level(), slog.LevelInfo), "the log level was changed on request", "level", answer.Level, "until", answer.Until)
	return json.Marshal(answer)
}

// reportParts returns the files of a node's diagnostic report. span is how long the CPU profile runs. Metrics are
// sampled at the start and near the end, so that the two samples show how they change over time.
func (s *Service) reportParts(span time.Duration) []diagnosis.Part {
	cfg := s.Settings()
	metrics := func(_ context.Context, w io.Writer) error { s.writeMetrics(w); return nil }
	parts := []diagnosis.Part{
		{Name: "metrics-1.txt", Write: metrics},
		{Name: "node.json", Write: s.describe},
		{Name: "settings.yaml", Write: func(_ context.Context, w io.Writer) error {
			text, err := cfg.YAML()
			if err == nil {
				_, err = w.Write(text)
			}
			return err
		}},
		{Name: "settings-given.txt", Write: func(_ context.Context, w io.Writer) error { return given(w, cfg) }},
		{Name: "events.jsonl", Write: s.writeEvents},
		{Name: "machine.txt", Write: diagnosis.WriteMachineInfo},
		{Name: "goroutines.txt", Write: diagnosis.WriteGoroutines},
	}
	if _, err := os.Stat(cfg.Cluster.DataDir); err == nil {
		parts = append(parts, diagnosis.Part{Name: "data-dir.txt", Write: diagnosis.FileListing(cfg.Cluster.DataDir)})
	}
	for _, name := range []string{"cpu", "heap", "allocs", "mutex", "block"} {
		parts = append(parts, diagnosis.Part{Name: name + ".pprof", Write: func(ctx context.Context, w io.Writer) error {
			took := span
			if name != "cpu" {
				took = min(span, time.Second)
			}
			return diagnosis.Profile(ctx, w, name, took)
		}})
	}
	return append(parts, diagnosis.Part{Name: "metrics-2.txt", Write: metrics}, diagnosis.Part{Name: "log.txt", Write: s.deps.Log.lines.Copy})
}

// reportedEvents is how many of the newest events a report includes.
const reportedEvents = 1000

func (s *Service) writeEvents(ctx context.Context, w io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	events, err := storage.Query(ctx, s.backend.store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) ([]model.Event, error) {
		return storage.DecodeEvents(r, storage.EventQuery{NewestFirst: true, Limit: reportedEvents})
	})
	if err != nil {
		return err
	}
	encoder := json.NewEncoder(w) // one line per event, because masking works line by line
	for _, event := range events {
		if err := encoder.Encode(event); err != nil {
			return err
		}
	}
	return nil
}

// given writes, for each setting that does not have its default, where the value came from.
func given(w io.Writer, cfg config.Config) error {
	for _, key := range slices.Sorted(maps.Keys(cfg.Sources)) {
		if _, err := fmt.Fprintf(w, "%s: %s\n", key, cfg.Sources[key]); err != nil {
			return err
		}
	}
	return nil
}

// nodeReport is the content of node.json in a diagnostic report.
type nodeReport struct {
	diagnosis.Build
	Name     string         `json:"name"`
	At       time.Time      `json:"at"`
	Started  time.Time      `json:"started"`
	PID      int            `json:"pid"`
	LogLevel string         `json:"log_level"`
	HTTPAddr string         `json:"http_addr"`
	Store    storage.Status `json:"store"`
	Disk     *datadir.Space `json:"disk,omitempty"`
	NumCPU   int            `json:"processors"`
	// Members and Health are this node's view of all nodes. Errors says why parts of that view are missing.
	Members []storage.Member      `json:"members"`
	Health  *storage.ClusterState `json:"health,omitempty"`
	Errors  []string              `json:"trouble,omitempty"`
}

// reportTimeout is how long a report waits for data from other nodes.
const reportTimeout = 5 * time.Second

func (s *Service) describe(ctx context.Context, w io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	report := nodeReport{
		Build: s.deps.Build, Name: s.cfg.Cluster.NodeName, At: time.Now().UTC(), Started: s.begun.UTC(), PID: os.Getpid(),
		LogLevel: s.deps.Log.level.Level().String(), HTTPAddr: s.advertised, Store: s.backend.store.Status(), NumCPU: runtime.NumCPU(),
	}
	note := func(err error) {
		if err != nil {
			report.Errors = append(report.Errors, err.Error())
		}
	}
	var err error
	report.Members, err = s.backend.members(ctx)
	note(err)
	for _, m := range report.Members {
		if m.ID == report.Store.NodeID {
			report.Store.Digest, report.Store.DigestIndex = m.Digest, m.DigestIndex
		}
	}
	if s.backend.admin != nil {
		health, err := s.backend.admin.Health(ctx)
		note(err)
		if err == nil {
			report.Health = &health
		}
	}
	if space, err := datadir.SpaceOf(s.cfg.Cluster.DataDir); err == nil {
		report.Disk = &space
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}
