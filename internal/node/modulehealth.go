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

// fullPercent is the percentage of the setting scripts.artifact_max_bytes that a node's WebAssembly modules may use
// before the node warns.
const fullPercent = 80

// exposeModules registers the gauges about this node's modules.
func (s *Service) exposeModules(set *metrics.Set) {
	set.NewGauge("oprc_modules_bytes", func() float64 { return float64(s.moduleBytes.Load()) })
	set.NewGauge("oprc_modules_limit_bytes", func() float64 { return float64(s.cfg.Scripts.ArtifactMaxBytes) })
	set.NewGauge("oprc_modules_missing", func() float64 { return float64(len(s.modules.MissingIDs())) })
}

// missingModulesWarning returns a warning if this node lacks modules that deployments need, and otherwise "".
func (s *Service) missingModulesWarning() string {
	ids := s.modules.MissingIDs()
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("it lacks %s that deployments need, such as %s; replace no other node until it has them; its log says why it can't fetch them",
		model.Counted(len(ids), "module"), ids[0])
}

// moduleSpaceWarning returns a warning if the space for modules is nearly used up, and otherwise "".
func (s *Service) moduleSpaceWarning() string {
	used, limit := s.moduleBytes.Load(), int64(s.cfg.Scripts.ArtifactMaxBytes)
	if used == 0 || used < limit/100*fullPercent {
		return ""
	}
	return fmt.Sprintf("its modules take %d of the %d bytes that scripts.artifact_max_bytes allows; raise that setting, or run oprc-pm cluster prune-modules", used, limit)
}

// pruneModules removes this node's modules that nothing in the store refers to. The read is linearizable, because a
// node that is behind would otherwise remove a module that a new package or deployment needs.
func (s *Service) pruneModules(ctx context.Context, dryRun bool) ([]byte, error) {
	names, err := storage.Query(ctx, s.backend.store, storage.ReadOptions{Consistency: storage.Linearizable}, modules.ReadReferences)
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
