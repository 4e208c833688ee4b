package node

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// auditHashInterval is how often this node stores the newest hash of its audit log in the control plane, if the
	// hash has changed. The node also stores the last hash of each audit log file when that file is finished.
	auditHashInterval = time.Hour
	// auditHashRetry is the delay before the first attempt, and before a retry.
	auditHashRetry = time.Minute
)

// recordAuditHashes stores hashes of the audit log in the control plane, so that nobody can rewrite
// the log unnoticed.
func (s *Service) recordAuditHashes(ctx context.Context) {
	next := time.NewTimer(auditHashRetry)
	defer next.Stop()
	for told := uint64(0); ; {
		var head audit.Head
		select {
		case <-ctx.Done():
			return
		case head = <-s.audit.FinishedFiles():
		case <-next.C:
			head = s.audit.Head()
		}
		pause := auditHashInterval
		if head.Sequence > told {
			command := storage.RecordAuditHash{Node: s.cfg.Cluster.NodeName, Sequence: head.Sequence, Hash: head.Hash}
			if _, err := s.backend.store.Apply(ctx, storage.Request{Command: command}); err != nil {
				// This is logged only at debug level, because the write is expected to fail until access control has
				// been set up.
				s.logger.Debug("the cluster does not know the newest hash of the audit record", "err", err)
				pause = auditHashRetry
			} else {
				told = head.Sequence
			}
		}
		next.Reset(pause)
	}
}
