package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ClusterAdmin manages the servers of the control plane itself. Errors are *model.Error.
type ClusterAdmin interface {
	// Health returns the leader's view of the servers.
	Health(ctx context.Context) (storage.ClusterState, error)
	// Leave removes this node from the control plane. The node stops soon after, and does not
	// rejoin until Join invites it back.
	Leave(ctx context.Context, force bool) error
	// LeaveUntilStart is like Leave, but the node rejoins when it is restarted.
	LeaveUntilStart(ctx context.Context) error
	// Remove removes the server with the given id or name from the control plane.
	Remove(ctx context.Context, ref string, force bool) error
	// Resolve finds the id of a server by its id or name.
	Resolve(ref string) (string, error)
	// TransferLeadership makes the server with the given id the leader; "" means any server.
	TransferLeadership(ctx context.Context, id string) error
	// Join contacts other nodes at their gossip addresses.
	Join(ctx context.Context, addrs []string) error
	// Compact shrinks this node's files.
	Compact(ctx context.Context) (storage.Compaction, error)
}

// admin returns the ClusterAdmin. Not every storage driver has servers to manage.
func (rq request) admin() (ClusterAdmin, error) {
	if rq.s.deps.Admin == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node's storage driver has no servers to manage; that requires storage.type raft")
	}
	return rq.s.deps.Admin, nil
}

// handleControlPlaneHealth returns the leader's view of the servers.
func (s *Server) handleControlPlaneHealth(rq request) error {
	admin, err := rq.admin()
	if err != nil {
		return err
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	state, err := admin.Health(ctx)
	if err != nil {
		return err
	}
	return rq.answerValue(state)
}

// handleCompact shrinks this node's files. That takes longer than the usual request timeout.
func (s *Server) handleCompact(rq request) error {
	admin, err := rq.admin()
	if err != nil {
		return err
	}
	ctx := rq.deadline(compactTimeout)
	defer ctx.release()
	result, err := admin.Compact(ctx)
	if err != nil {
		return err
	}
	return rq.answerValue(result)
}

// compactTimeout is the timeout for a compaction.
const compactTimeout = 10 * time.Minute

// serverOutcome is the response to an operation on a server.
type serverOutcome struct {
	// Status is leaving, removed, transferred or joined.
	Status string `json:"status"`
	Node   string `json:"node,omitempty"`
	Leader string `json:"leader,omitempty"`
}

// handleLeave removes this node from the control plane. The node responds, then stops.
func (s *Server) handleLeave(rq request) error {
	return rq.administer(func(ctx context.Context, admin ClusterAdmin) (serverOutcome, error) {
		force, _, err := rq.queryBool("force")
		if err != nil {
			return serverOutcome{}, err
		}
		back, _, err := rq.queryBool("until_start")
		switch {
		case err != nil:
			return serverOutcome{}, err
		case back && force:
			return serverOutcome{}, invalidField("until_start", "until_start and force cannot be combined")
		case back:
			err = admin.LeaveUntilStart(ctx)
		default:
			err = admin.Leave(ctx, force)
		}
		return serverOutcome{Status: "leaving", Node: s.deps.NodeName}, err
	})
}

// handleRemoveMember removes a server from the control plane, by id or name.
func (s *Server) handleRemoveMember(rq request) error {
	return rq.administer(func(ctx context.Context, admin ClusterAdmin) (serverOutcome, error) {
		ref, err := rq.pathParam("name")
		if err != nil {
			return serverOutcome{}, err
		}
		force, _, err := rq.queryBool("force")
		if err != nil {
			return serverOutcome{}, err
		}
		return serverOutcome{Status: "removed", Node: ref}, admin.Remove(ctx, ref, force)
	})
}

// handleTransferLeader makes another server the leader.
func (s *Server) handleTransferLeader(rq request) error {
	return rq.administer(func(ctx context.Context, admin ClusterAdmin) (serverOutcome, error) {
		var body struct {
			To string `json:"to"`
		}
		err := rq.smallBody(&body)
		if err != nil {
			return serverOutcome{}, err
		}
		id := ""
		if body.To != "" {
			if id, err = admin.Resolve(body.To); err != nil {
				return serverOutcome{}, err
			}
		}
		return serverOutcome{Status: "transferred", Leader: body.To}, admin.TransferLeadership(ctx, id)
	})
}

// maxJoinAddrs limits the addresses in one request.
const maxJoinAddrs = 64

// handleJoin makes this node contact other nodes to join them.
func (s *Server) handleJoin(rq request) error {
	return rq.administer(func(ctx context.Context, admin ClusterAdmin) (serverOutcome, error) {
		var body struct {
			Addrs []string `json:"addrs"`
		}
		if err := rq.smallBody(&body); err != nil {
			return serverOutcome{}, err
		}
		if len(body.Addrs) == 0 || len(body.Addrs) > maxJoinAddrs {
			return serverOutcome{}, invalidField("addrs", "addrs must name 1 to %d gossip addresses, HOST or HOST:PORT", maxJoinAddrs)
		}
		for _, addr := range body.Addrs {
			if !validToken([]byte(addr), maxNameBytes) || bytes.ContainsAny([]byte(addr), "/@") {
				return serverOutcome{}, invalidField("addrs", "%q is not HOST or HOST:PORT", printable([]byte(addr)))
			}
		}
		return serverOutcome{Status: "joined", Node: s.deps.NodeName}, admin.Join(ctx, body.Addrs)
	})
}

// administer runs an operation on the servers and responds with its outcome.
func (rq request) administer(do func(ctx context.Context, admin ClusterAdmin) (serverOutcome, error)) error {
	admin, err := rq.admin()
	if err != nil {
		return err
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	outcome, err := do(ctx, admin)
	if err != nil {
		return err
	}
	return rq.answerValue(outcome)
}

// smallBody reads an optional JSON object into v, and rejects unknown members.
func (rq request) smallBody(v any) error {
	turn, err := rq.awaitTurn(model.JSON)
	if err != nil {
		return err
	}
	defer turn.end()
	body, err := model.Text(rq.ctx.PostBody())
	if err != nil {
		return err
	}
	if body = bytes.TrimSpace(body); len(body) == 0 {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(v); err != nil {
		return invalidField("body", "the body is not the expected JSON object: %v", err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return invalidField("body", "the body holds more than one JSON object")
	}
	return nil
}
