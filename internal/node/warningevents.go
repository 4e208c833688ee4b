package node

import (
	"context"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// warningCheckInterval is how often a node checks its own warnings. A warning is recorded as an event only if two
// checks in a row find it. That avoids false alarms, because a node briefly lacks each new WebAssembly module until it
// has fetched it.
const warningCheckInterval = 5 * time.Second

// watchWarnings records an event when a warning about this node's modules or certificates appears, and another when it
// clears. Each node records its own events, because the leader receives the warnings of other nodes only with the Raft
// driver.
func (s *Service) watchWarnings(ctx context.Context) {
	troubles := []struct {
		warning                  func() string
		reason, over, isResolved string
		seen, told               bool
	}{
		{warning: s.missingModulesWarning, reason: "ModulesMissing", over: "ModulesComplete", isResolved: "it has all modules that deployments need"},
		{warning: s.moduleSpaceWarning, reason: "ModuleRoomLow", over: "ModuleRoomFreed", isResolved: "it has room for modules again"},
		{warning: s.certificateWarning, reason: "CertificateDue", over: "CertificateRenewed", isResolved: "none of its certificates ends soon"},
	}
	for {
		s.moduleBytes.Store(s.modules.UsedBytes())
		for i := range troubles {
			t := &troubles[i]
			switch text := t.warning(); {
			case text != "" && t.seen && !t.told:
				t.told = s.recordNodeEvent(ctx, model.EventWarning, t.reason, text)
			case text == "" && t.told:
				t.told = !s.recordNodeEvent(ctx, model.EventNormal, t.over, t.isResolved)
			default:
				t.seen = text != ""
			}
		}
		if !wait.For(ctx, warningCheckInterval) {
			return
		}
	}
}

// recordNodeEvent records an event about this node, and reports whether that succeeded. It first waits for any initial
// restore from a backup, because that restore needs a store that nobody has written to.
func (s *Service) recordNodeEvent(ctx context.Context, kind model.EventType, reason, message string) bool {
	ctx, cancel := context.WithTimeout(ctx, warningCheckInterval)
	defer cancel()
	if !s.backups.WaitForInitialState(ctx) {
		return false
	}
	_, err := s.backend.store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{{
		At: time.Now().UTC(), Type: kind, Kind: model.EventAboutNode, Name: s.cfg.Cluster.NodeName, Reason: reason, Message: message,
	}}}})
	return err == nil
}

// certificateWarning returns a warning about this node's certificates that expire soon, or "".
func (s *Service) certificateWarning() string {
	all := s.secure.warnings()
	if s.backend.certificateWarning != nil {
		all = append(all, s.backend.certificateWarning())
	}
	return strings.TrimSuffix(strings.Join(all, "; "), "; ")
}
