package node

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// moduleLook is how often a node measures its modules. A trouble becomes an event at the second look,
	// because a node briefly lacks each new module.
	moduleLook = 5 * time.Second
	// fullPercent is the share of scripts.artifact_max_bytes at which a node warns.
	fullPercent = 80
)

// exposeModules registers the gauges about this node's modules.
func (s *Service) exposeModules(set *metrics.Set) {
	set.NewGauge("oprc_modules_bytes", func() float64 { return float64(s.moduleBytes.Load()) })
	set.NewGauge("oprc_modules_limit_bytes", func() float64 { return float64(s.cfg.Scripts.ArtifactMaxBytes) })
	set.NewGauge("oprc_modules_missing", func() float64 { return float64(len(s.modules.Lacking())) })
}

// lackWarning says which needed modules this node lacks, or returns "".
func (s *Service) lackWarning() string {
	ids := s.modules.Lacking()
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("it lacks %s that deployments need, such as %s; replace no other node until it has them; its log says why it can't fetch them",
		model.Counted(len(ids), "module"), ids[0])
}

// roomWarning says that the room for modules is nearly full, or returns "".
func (s *Service) roomWarning() string {
	used, limit := s.moduleBytes.Load(), int64(s.cfg.Scripts.ArtifactMaxBytes)
	if used == 0 || used < limit/100*fullPercent {
		return ""
	}
	return fmt.Sprintf("its modules take %d of the %d bytes that scripts.artifact_max_bytes allows; raise that setting, or run oprc-pm cluster prune-modules", used, limit)
}

// watchModules records an event when this node begins to lack modules or room for them, and when that
// ends. Each node reports for itself, because only Raft's leader hears the warnings of the others.
func (s *Service) watchModules(ctx context.Context) {
	troubles := []struct {
		warning              func() string
		reason, over, mended string
		seen, told           bool
	}{
		{warning: s.lackWarning, reason: "ModulesMissing", over: "ModulesComplete", mended: "it has all modules that deployments need"},
		{warning: s.roomWarning, reason: "ModuleRoomLow", over: "ModuleRoomFreed", mended: "it has room for modules again"},
	}
	for {
		s.moduleBytes.Store(s.modules.Used())
		for i := range troubles {
			t := &troubles[i]
			switch text := t.warning(); {
			case text != "" && t.seen && !t.told:
				t.told = s.recordNodeEvent(ctx, model.EventWarning, t.reason, text)
			case text == "" && t.told:
				t.told = !s.recordNodeEvent(ctx, model.EventNormal, t.over, t.mended)
			default:
				t.seen = text != ""
			}
		}
		if !wait.For(ctx, moduleLook) {
			return
		}
	}
}

// recordNodeEvent records an event about this node, and reports whether that succeeded. It waits for the
// initial restore, which needs a store that nobody has written to.
func (s *Service) recordNodeEvent(ctx context.Context, kind model.EventType, reason, message string) bool {
	ctx, cancel := context.WithTimeout(ctx, moduleLook)
	defer cancel()
	if !s.backups.Hold(ctx) {
		return false
	}
	_, err := s.backend.store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{{
		At: time.Now().UTC(), Type: kind, Kind: model.EventAboutNode, Name: s.cfg.Cluster.NodeName, Reason: reason, Message: message,
	}}}})
	return err == nil
}

// pruneModules removes this node's modules that nothing names. The read is linearizable, because a node
// that is behind would remove the module of a new document.
func (s *Service) pruneModules(ctx context.Context, dryRun bool) ([]byte, error) {
	var names modules.Names
	if _, err := s.backend.store.View(ctx, storage.ReadOptions{Consistency: storage.Linearizable}, func(r storage.Reader) (err error) {
		names, err = modules.Read(r)
		return err
	}); err != nil {
		return nil, err
	}
	pruned, err := s.modules.Prune(names, dryRun)
	if err != nil {
		return nil, err
	}
	pruned.Node = s.cfg.Cluster.NodeName
	return json.Marshal(pruned)
}
