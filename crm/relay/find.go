package relay

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// location is where a unit may be, and the id by which its CRM knows it.
type location struct{ cluster, id string }

// find queries the clusters where the unit may be. The first cluster that knows it ends the search.
func find[T any](ctx context.Context, r *Relay, id, cluster string, question func(context.Context, location, crm.Client) (T, error)) (T, error) {
	var none T
	locations, failed, err := r.locations(id, cluster)
	if err != nil {
		return none, err
	}
	if len(locations) == 1 {
		o := ask(ctx, r, locations[0].cluster, func(ctx context.Context, _ string, client crm.Client) (T, error) {
			return question(ctx, locations[0], client)
		})
		return verdict(id, []outcome[T]{o}, failed)
	}
	ids := make(map[string]string, len(locations))
	names := make([]string, len(locations))
	for i, p := range locations {
		ids[p.cluster], names[i] = p.id, p.cluster
	}
	search, stop := context.WithCancel(ctx)
	defer stop()
	outcomes, err := askAll(search, r, names, func(ctx context.Context, name string, client crm.Client) (T, error) {
		value, err := question(ctx, location{name, ids[name]}, client)
		if err == nil {
			stop() // cancel the other queries
		}
		return value, err
	})
	if err != nil {
		return none, err
	}
	return verdict(id, outcomes, failed)
}

// verdict combines the outcomes of a search into one result. failed are the clusters that were
// skipped.
func verdict[T any](id string, outcomes []outcome[T], failed []model.ClusterFailure) (T, error) {
	var none T
	unasked := len(failed)
	for _, o := range outcomes {
		switch {
		case o.err == nil:
			return o.value, nil
		case crm.ClassOf(o.err) != crm.ClassNotFound:
			failed = append(failed, *Failure(o.cluster, o.err))
		}
	}
	switch asked := len(outcomes) + unasked; {
	case len(failed) == 0 && asked == 1:
		return none, model.Errorf(model.CodeNotFound, "cluster %q knows no unit %q", outcomes[0].cluster, id)
	case len(failed) == 0:
		return none, model.Errorf(model.CodeNotFound, "no cluster knows a unit %q", id)
	case asked > 1:
		return none, undecided(id, failed)
	}
	return none, &failed[0]
}

// undecided returns the error for a search in which some clusters did not answer: the unit may be
// in any of them.
func undecided(id string, failed []model.ClusterFailure) error {
	f := failed[0]
	f.Message += fmt.Sprintf("; it may have unit %q, which was not found in the clusters that answered", id)
	if others := failed[1:]; len(others) > 0 {
		names := make([]string, len(others))
		for i, other := range others {
			names[i] = other.Cluster
		}
		f.Message += "; so may " + model.NameList(names)
	}
	return &f
}

// locations lists where a unit may be: in the given cluster, or else where it is recorded, or else
// anywhere.
func (r *Relay) locations(id, cluster string) (locations []location, failed []model.ClusterFailure, err error) {
	for _, ref := range r.inventory.FindUnit(id) {
		if cluster != "" && ref.Cluster != cluster {
			continue
		}
		at := location{ref.Cluster, ref.CRMID}
		if at.id == "" {
			// The CRM has not reported its own id for the unit yet, so try the id that the control plane gave to the
			// unit.
			at.id = ref.Unit
		}
		locations = append(locations, at)
	}
	if len(locations) > 0 {
		return unique(locations), nil, nil
	}
	names, err := r.asked(cluster, &failed)
	for _, name := range names {
		locations = append(locations, location{name, id})
	}
	if err == nil && len(names)+len(failed) == 0 {
		err = model.Errorf(model.CodeClusterUnavailable, "no cluster is available to query")
	}
	return locations, failed, err
}

// unique keeps the first location of each cluster.
func unique(locations []location) []location {
	seen := map[string]bool{}
	kept := locations[:0]
	for _, p := range locations {
		if !seen[p.cluster] {
			seen[p.cluster] = true
			kept = append(kept, p)
		}
	}
	return kept
}
