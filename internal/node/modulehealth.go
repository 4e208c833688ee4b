package node

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// fullPercent is the share of scripts.artifact_max_bytes at which a node warns.
const fullPercent = 80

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

// pruneModules removes this node's modules that nothing names. The read is linearizable, because a node
// that is behind would remove the module of a new document.
func (s *Service) pruneModules(ctx context.Context, dryRun bool) ([]byte, error) {
	names, err := storage.Query(ctx, s.backend.store, storage.ReadOptions{Consistency: storage.Linearizable}, modules.Read)
	if err != nil {
		return nil, err
	}
	pruned, err := s.modules.Prune(names, dryRun)
	if err != nil {
		return nil, err
	}
	pruned.Node = s.cfg.Cluster.NodeName
	return json.Marshal(pruned)
}
