package node

import (
	"context"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// troubleLook is how often a node looks for troubles. One becomes an event at the second look, because a node
// briefly lacks each new module.
const troubleLook = 5 * time.Second

// watchTroubles records an event when a trouble of this node begins, and when it
// ends. Each node reports for itself, because only Raft's leader hears the warnings of the others.
func (s *Service) watchTroubles(ctx context.Context) {
	troubles := []struct {
		warning              func() string
		reason, over, mended string
		seen, told           bool
	}{
		{warning: s.lackWarning, reason: "ModulesMissing", over: "ModulesComplete", mended: "it has all modules that deployments need"},
		{warning: s.roomWarning, reason: "ModuleRoomLow", over: "ModuleRoomFreed", mended: "it has room for modules again"},
		{warning: s.certificateWarning, reason: "CertificateDue", over: "CertificateRenewed", mended: "none of its certificates ends soon"},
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
		if !wait.For(ctx, troubleLook) {
			return
		}
	}
}

// recordNodeEvent records an event about this node, and reports whether that succeeded. It waits for the
// initial restore, which needs a store that nobody has written to.
func (s *Service) recordNodeEvent(ctx context.Context, kind model.EventType, reason, message string) bool {
	ctx, cancel := context.WithTimeout(ctx, troubleLook)
	defer cancel()
	if !s.backups.Hold(ctx) {
		return false
	}
	_, err := s.backend.store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{{
		At: time.Now().UTC(), Type: kind, Kind: model.EventAboutNode, Name: s.cfg.Cluster.NodeName, Reason: reason, Message: message,
	}}}})
	return err == nil
}

// certificateWarning says which certificates of this node end soon, or returns "".
func (s *Service) certificateWarning() string {
	all := s.secure.warnings()
	if s.backend.certificateWarning != nil {
		all = append(all, s.backend.certificateWarning())
	}
	return strings.TrimSuffix(strings.Join(all, "; "), "; ")
}
