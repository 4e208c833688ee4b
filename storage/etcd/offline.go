package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Changes that other writers made while none of our nodes was running are found when the first node
// starts. If etcd still has our documents that a legacy package manager overwrote, the node starts
// with them, and the leader adopts the legacy documents as if it had seen every write. If etcd no
// longer has them, but nothing else can have changed, the documents are adopted before the node
// starts. In all other cases the node does not start; see accept.go.

// loadFirst loads the state when a node starts.
func (s *Store) loadFirst(ctx context.Context) (*loaded, error) {
	waiting, cancel := context.WithTimeout(ctx, s.cfg.RequestTimeout)
	defer cancel()
	for failures := 0; ; failures++ {
		l, err := s.load(ctx)
		if !errors.Is(err, ErrChanged) {
			return l, err
		}
		nodes := l.nodes()
		if len(nodes) == 0 {
			taken, err := s.takeOver(ctx, l, err)
			if err != nil {
				return nil, err
			}
			if taken {
				failures = 0
				continue
			}
		}
		// The running nodes know the previous values, and are about to restore them.
		if !wait.For(waiting, backOff(failures+3)) {
			return nil, fmt.Errorf("%w; and no node restored it (running nodes: %s)", err, orNobody(nodes))
		}
	}
}

// takeOver turns the loaded keys into a valid state, if documents of a legacy package manager
// explain all differences. taken is false if another node got there first.
func (s *Store) takeOver(ctx context.Context, l *loaded, cause error) (taken bool, err error) {
	p, err := s.planAcceptance(ctx, l, cause)
	if err != nil {
		return false, errors.Join(cause, err)
	}
	if !p.report.ByThemselves {
		return false, changedError(cause, p.report)
	}
	if err := s.commitAcceptance(ctx, p); err != nil {
		s.logger.Warn("writes made while no node was running are not taken over yet", "err", err)
		return false, nil
	}
	var replaced []string
	for _, c := range p.report.Changes {
		if c.Do == doReplace {
			s.logger.Debug("a document of an earlier package manager was taken over", "key", c.Key)
			replaced = append(replaced, c.Key)
		}
	}
	if len(replaced) > 0 {
		s.logger.Warn("documents of an earlier package manager were taken over; the values that they replaced are no longer known",
			"documents", len(replaced), "keys", model.NameList(replaced))
	}
	return true, nil
}

// explained reports whether documents of legacy package managers explain all differences: all other
// keys certainly match the committed entries, and no document has disappeared.
func (p *acceptance) explained() bool {
	l := p.loaded
	h := l.version.head
	if l.version.revision == 0 || h.Own == "" || l.version.own.String() != h.Own || len(l.empty) > 0 || len(p.report.Differences) > 0 {
		return false
	}
	refused := map[string]string{}
	for _, c := range p.rebuilt.refused {
		refused[c.Key] = c.Why
	}
	there := func(key string) bool { return p.rebuilt.has([]byte(key)) && !p.rebuilt.wanting[key] }
	indexed := map[string]bool{}
	_ = storage.ScanPrefix(l.version.tree, []byte("index/"), func(key, _ []byte) (bool, error) {
		if document := named(string(key)); document != "" && !indexed[document] {
			indexed[document] = true
			if !there(document) {
				p.report.lost = append(p.report.lost, lostDocument(document, refused[document]))
			}
		}
		return true, nil
	})
	// Documents that appear in no index can only be counted.
	known := l.version.documents
	for key, doc := range l.legacy {
		_, before := l.before[key]
		if !before && there(key) && (doc.made <= l.version.revision || indexed[key]) {
			known++
		}
	}
	if known < h.Documents && len(p.report.lost) == 0 {
		for key, why := range refused {
			if _, before := l.before[key]; !before && l.legacy[key].made <= l.version.revision && l.legacy[key].revision > h.Reviewed {
				p.report.lost = append(p.report.lost, lostDocument(key, why))
			}
		}
		if len(p.report.lost) == 0 {
			p.report.lost = append(p.report.lost, KeyChange{Key: storage.PackagePrefix, Why: fmt.Sprintf("holds %d fewer documents than before", h.Documents-known)})
		}
	}
	return len(p.report.lost) == 0
}

// lostDocument explains why one of our documents no longer exists.
func lostDocument(key, refused string) KeyChange {
	if refused != "" {
		return KeyChange{Key: key, Why: "was replaced by a value that cannot be taken over: " + refused}
	}
	return KeyChange{Key: key, Why: "was removed"}
}

func orNobody(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}
