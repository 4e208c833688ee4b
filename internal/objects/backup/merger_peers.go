package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file passes a merge from the node that has the user's request to the leader. The first node has checked the
// user's rights.

// mergeCall is the body of the request to the leader.
type mergeCall struct {
	mergeJob
	Patience time.Duration `json:"patience"`
}

// mergeAnswer is the leader's response to a mergeCall.
type mergeAnswer struct {
	Backup model.ObjectBackup   `json:"backup"`
	Outage *changefeed.Outage   `json:"outage,omitempty"`
	Recipe *storage.MergeRecipe `json:"recipe,omitempty"`
	// HasNoFeed stands for ErrNoFeed. Failure is any other error.
	HasNoFeed bool          `json:"no_feed,omitempty"`
	Failure   *mergeFailure `json:"failure,omitempty"`
}

// mergeFailure has the parts of a model.Error that a client gets.
type mergeFailure struct {
	Code    model.Code `json:"code"`
	Reason  string     `json:"reason,omitempty"`
	Message string     `json:"message"`
}

// unlistedError is the error of a node that does not find the base of a merge at its destinations.
type unlistedError struct{ error }

func (e unlistedError) Unwrap() error { return e.error }

// awaitAnywhere waits for a merge at the leader. This node does the merge itself if the leader can't: it may be
// unreachable, run the previous release, or have a directory of its own as its destination.
func (m *Merger) awaitAnywhere(ctx context.Context, base Backup, job mergeJob, patience time.Duration) (Backup, error) {
	leader := m.leader()
	if leader == nil {
		return m.await(ctx, job, patience)
	}
	answer, err := askLeader(ctx, leader, mergeCall{job, patience})
	if err != nil {
		m.archive.Logger.Debug("the leader does not take a merge, so this node does it", "folder", job.Folder, "err", err)
		return m.await(ctx, job, patience)
	}
	b := base
	switch failure := answer.Failure; {
	case answer.HasNoFeed:
		return base, ErrNoFeed
	case failure != nil:
		return base, &model.Error{Code: failure.Code, Reason: failure.Reason, Message: failure.Message}
	case answer.Recipe != nil:
		b = Backup{ObjectBackup: answer.Backup, Owner: base.Owner, Recipe: answer.Recipe, incarnation: base.incarnation, folder: base.folder}
	case answer.Backup.ID != base.ID:
		b, err = m.archive.Find(ctx, keyOf(job.Folder), job.Folder, answer.Backup)
	}
	b.Outage = answer.Outage
	return b, err
}

func askLeader(ctx context.Context, leader http.RoundTripper, call mergeCall) (answer mergeAnswer, _ error) {
	body, _ := json.Marshal(call) // it always encodes
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://leader", bytes.NewReader(body))
	if err != nil {
		return answer, err
	}
	response, err := leader.RoundTrip(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("the leader answers with status %d", response.StatusCode)
	}
	err = json.NewDecoder(response.Body).Decode(&answer)
	return answer, err
}

// ServeHTTP answers the call of another node, which must have been authenticated. Any status but 200 makes that node do
// the merge itself.
func (m *Merger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call mergeCall
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	b, err := m.await(r.Context(), call.mergeJob, min(call.Patience, MaxMergeWait))
	answer := mergeAnswer{Backup: b.ObjectBackup, Outage: b.Outage, Recipe: b.Recipe, HasNoFeed: errors.Is(err, ErrNoFeed)}
	known, isKnown := errors.AsType[*model.Error](err)
	switch {
	case err == nil:
	case !isKnown, errors.As(err, new(unlistedError)), m.life.Err() != nil:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	default:
		answer.Failure = &mergeFailure{known.Code, known.Reason, known.Message}
	}
	_ = json.NewEncoder(w).Encode(answer) // the caller treats a lost answer like a lost leader
}
