package nodes

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// adminOf returns the interface that manages the control plane's Raft servers, or an error if the node's storage driver
// is not Raft.
func adminOf(rq web.Request) (web.ClusterAdmin, error) {
	if rq.Node.Admin == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node's storage driver has no servers to manage; that requires storage.type raft")
	}
	return rq.Node.Admin, nil
}

// ControlPlaneHealth returns the health of the control plane's servers, as the leader sees it. A caller who may list
// access tokens also gets a warning for each token that expires soon.
func ControlPlaneHealth(rq web.Request) error {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	state, err := stateOfNodes(ctx, rq)
	if rq.Node.Snapshots != nil {
		if warning := rq.Node.Snapshots.Warning(); warning != "" {
			state.Warnings = append(slices.Clone(state.Warnings), warning)
		}
	}
	caller := web.CallerOf(rq.Ctx)
	// Without a leader, the tokens could not be read.
	if err != nil || len(state.Problems) > 0 || caller == nil || !caller.Rights.Has(access.Access, access.Read) {
		return rq.AnswerResult(state, err)
	}
	expiring, err := identity.ExpiringTokens(ctx, rq.Node.Store, time.Now())
	state.Warnings = slices.Clone(state.Warnings)
	for _, token := range expiring {
		state.Warnings = append(state.Warnings, identity.ExpiryWarning(token))
	}
	return rq.AnswerResult(state, err)
}

// storePatience is how long the health of the control plane waits for etcd.
const storePatience = 3 * time.Second

// stateOfNodes returns the health of the control plane's nodes. With Raft storage it asks Raft. With etcd storage no
// node is a voter, and a single healthy node is enough to do all the work.
func stateOfNodes(ctx context.Context, rq web.Request) (storage.ClusterState, error) {
	if _, isExternal := rq.Node.Store.(detailed); !isExternal {
		admin, err := adminOf(rq)
		if err != nil {
			return storage.ClusterState{}, err
		}
		return admin.Health(ctx)
	}
	// The list of members comes from this node's memory, so read the store to verify that etcd answers.
	probing, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	_, unreadable := rq.Node.Store.View(probing, storage.ReadOptions{}, func(storage.Reader) error { return nil })
	members, err := rq.Node.Members(ctx)
	state, healthy := storage.ClusterState{Servers: []storage.ServerHealth{}}, 0
	for _, m := range members {
		server := storage.ServerHealth{
			ID: m.ID, Name: m.Name, Version: m.Version, Role: m.Role, Alive: m.Alive, Healthy: m.Alive && m.Error == "", LastContactMS: -1, Reason: m.Error,
		}
		if server.Healthy {
			healthy++
		}
		if m.Role == storage.RoleLeader {
			state.Leader = m.ID
		}
		state.Servers = append(state.Servers, server)
	}
	state.Healthy, state.FailureTolerance = healthy == len(members), max(0, healthy-1)
	if unreadable != nil {
		state.AddRefusal(unreadable.Error())
	} else {
		state.AddRefusal(rq.Node.Store.Status().WhyNoWrites())
	}
	return state, err
}

// Compact shrinks this node's storage files. It has its own timeout, because it takes longer than other requests.
func Compact(rq web.Request) error {
	admin, err := adminOf(rq)
	if err != nil {
		return err
	}
	ctx := rq.TimeoutContext(compactTimeout)
	defer ctx.Release()
	return rq.AnswerResult(admin.Compact(ctx))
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

// Leave removes this node from the control plane. The node responds, then stops.
func Leave(rq web.Request) error {
	return administer(rq, func(ctx context.Context, admin web.ClusterAdmin) (serverOutcome, error) {
		force, _, err := rq.QueryBool("force")
		if err != nil {
			return serverOutcome{}, err
		}
		back, _, err := rq.QueryBool("until_start")
		switch {
		case err != nil:
			return serverOutcome{}, err
		case back && force:
			return serverOutcome{}, web.InvalidField("until_start", "until_start and force cannot be combined")
		case back:
			err = admin.LeaveUntilStart(ctx)
		default:
			err = admin.Leave(ctx, force)
		}
		return serverOutcome{Status: "leaving", Node: rq.Node.NodeName}, err
	})
}

// RemoveMember removes a server from the control plane, by id or name.
func RemoveMember(rq web.Request) error {
	return administer(rq, func(ctx context.Context, admin web.ClusterAdmin) (serverOutcome, error) {
		ref, err := rq.PathParam("name")
		if err != nil {
			return serverOutcome{}, err
		}
		force, _, err := rq.QueryBool("force")
		if err != nil {
			return serverOutcome{}, err
		}
		return serverOutcome{Status: "removed", Node: ref}, admin.Remove(ctx, ref, force)
	})
}

// TransferLeader makes another server the leader.
func TransferLeader(rq web.Request) error {
	return administer(rq, func(ctx context.Context, admin web.ClusterAdmin) (serverOutcome, error) {
		var body struct {
			To string `json:"to"`
			// From is the id of the leader that the caller has seen.
			From string `json:"from"`
		}
		err := rq.DecodeOptionalBody(&body)
		if err != nil {
			return serverOutcome{}, err
		}
		if body.From != "" && body.From != rq.Node.Store.Status().LeaderID {
			return serverOutcome{}, preview.ErrChanged()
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

// Join makes this node contact other nodes to join them.
func Join(rq web.Request) error {
	return administer(rq, func(ctx context.Context, admin web.ClusterAdmin) (serverOutcome, error) {
		var body struct {
			Addrs []string `json:"addrs"`
		}
		if err := rq.DecodeOptionalBody(&body); err != nil {
			return serverOutcome{}, err
		}
		if len(body.Addrs) == 0 || len(body.Addrs) > maxJoinAddrs {
			return serverOutcome{}, web.InvalidField("addrs", "addrs must name 1 to %d gossip addresses, HOST or HOST:PORT", maxJoinAddrs)
		}
		for _, addr := range body.Addrs {
			if !web.IsVisibleASCII([]byte(addr), web.MaxNameBytes) || bytes.ContainsAny([]byte(addr), "/@") {
				return serverOutcome{}, web.InvalidField("addrs", "%q is not HOST or HOST:PORT", web.Printable([]byte(addr)))
			}
		}
		return serverOutcome{Status: "joined", Node: rq.Node.NodeName}, admin.Join(ctx, body.Addrs)
	})
}

// administer runs an operation on the servers and responds with its outcome.
func administer[T any](rq web.Request, do func(ctx context.Context, admin web.ClusterAdmin) (T, error)) error {
	admin, err := adminOf(rq)
	if err != nil {
		return err
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return rq.AnswerResult(do(ctx, admin))
}
