package takeover

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// takeoverReport is the output of takeover plan.
type takeoverReport struct {
	Endpoints []string          `json:"endpoints"`
	Prefix    string            `json:"prefix"`
	Clusters  []takeoverCluster `json:"clusters"`
	Units     []takeoverUnit    `json:"units"`
	// Refused lists keys that can't be taken over; Problems lists other obstacles.
	Refused  []etcd.Rejected `json:"refused"`
	Problems []string        `json:"problems"`
	// Decide is true if something would change, so the user must decide.
	Decide bool `json:"decide"`
}

type takeoverCluster struct {
	Name   string `json:"name"`
	URL    string `json:"url"`
	Answer string `json:"answer"`
}

// takeoverUnit describes what will happen to a unit. Deployment is empty if the owner is unknown;
// Unit is empty if there is no unit.
type takeoverUnit struct {
	Deployment string `json:"deployment"`
	Cluster    string `json:"cluster"`
	Unit       string `json:"unit"`
	What       string `json:"what"`
	Why        string `json:"why,omitempty"`
}

const (
	unitKept          = "kept"
	unitMissing       = "missing"
	unitNew           = "new"
	unitSilent        = "silent"
	unitNotConfigured = "not configured"
	unitHeld          = "held"
	unitLeft          = "left"
	unitMoving        = "moving"
	unitDeleted       = "deleted"
)

func newTakeoverReport(survey etcd.Survey) takeoverReport {
	r := takeoverReport{
		Endpoints: survey.Endpoints, Prefix: survey.Prefix, Clusters: []takeoverCluster{}, Units: []takeoverUnit{},
		Refused: slices.Concat([]etcd.Rejected{}, survey.Refused), Problems: []string{}, Decide: len(survey.Refused) > 0,
	}
	if survey.Problem != "" {
		r.problem("nodes do not start: %s", survey.Problem)
	}
	return r
}

func (r *takeoverReport) problem(format string, args ...any) {
	r.Problems, r.Decide = append(r.Problems, fmt.Sprintf(format, args...)), true
}

// add records what will happen to a unit. A unit that stays unchanged, or that a user deleted,
// needs no decision.
func (r *takeoverReport) add(u takeoverUnit) {
	r.Units = append(r.Units, u)
	r.Decide = r.Decide || u.What != unitKept && u.What != unitLeft && u.What != unitDeleted
}

// planForth works out what will happen to the units when the nodes start.
func (r *takeoverReport) planForth(survey etcd.Survey, clusters map[string]*askedCluster) {
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		c := clusters[name]
		r.Clusters = append(r.Clusters, takeoverCluster{Name: name, URL: c.url, Answer: c.answer})
	}
	for _, d := range survey.Deployments {
		wanted := map[string]bool{}
		for _, cluster := range d.TargetEnvs {
			wanted[cluster] = true
		}
		for _, u := range d.Units {
			unit := evaluateUnit(u, wanted[u.Cluster] || len(wanted) == 0, clusters[u.Cluster])
			if d.Deleted {
				unit.What, unit.Why = unitDeleted, "the legacy package manager deleted the deployment"
			}
			r.add(unit)
			delete(wanted, u.Cluster)
		}
		if d.Deleted {
			continue
		}
		for _, cluster := range slices.Sorted(maps.Keys(wanted)) {
			unit := takeoverUnit{Deployment: d.Key, Cluster: cluster, What: unitNew, Why: "no unit of it is known there"}
			if d.Waits {
				unit.Why = "the legacy package manager is still creating it: look again in a minute"
			}
			r.add(unit)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		for _, id := range slices.Sorted(maps.Keys(clusters[name].units)) {
			if !clusters[name].claimed[id] {
				r.add(takeoverUnit{Cluster: name, Unit: id, What: unitLeft, Why: clusters[name].units[id]})
			}
		}
	}
}

// evaluateUnit decides what will happen to a recorded or mapped unit. cluster is nil if it is not
// configured.
func evaluateUnit(u model.UnitStatus, wanted bool, cluster *askedCluster) takeoverUnit {
	judged := takeoverUnit{Deployment: u.DeploymentKey, Cluster: u.Cluster, Unit: u.ID, What: unitKept}
	there := cluster.claim(u)
	switch {
	case u.Adoption == model.AdoptionHeld:
		judged.What, judged.Why = unitHeld, u.Message
	case cluster == nil:
		judged.What, judged.Why = unitNotConfigured, "no cluster of this name is configured"
	case u.Adoption != "" && !wanted:
		judged.What, judged.Why = unitHeld, "the deployment does not name this cluster"
	case cluster.failure != "":
		judged.What, judged.Why = unitSilent, cluster.failure
	case !there:
		judged.What, judged.Why = unitMissing, "its cluster does not have it"
	}
	return judged
}

// planBack checks whether the legacy package manager would find everything.
func (r *takeoverReport) planBack(survey etcd.Survey) {
	if !survey.Trial {
		r.problem("the takeover was finished, or never began: the legacy package manager would not find the running units")
	}
	for _, d := range survey.Deployments {
		if d.PackageVersion != "" {
			r.problem("deployment %s is pinned to version %s, which the legacy package manager ignores: it would use the latest of package %s; "+
				"store that content as the latest, and remove the pin with promote --version latest", d.Key, d.PackageVersion, d.PackageName)
		}
		in := map[string]int{}
		for _, u := range d.Units {
			in[u.Cluster]++
		}
		for _, u := range d.Units {
			unit := takeoverUnit{Deployment: d.Key, Cluster: u.Cluster, Unit: u.ID, What: unitKept}
			switch {
			case u.Adoption == model.AdoptionHeld:
				unit.What, unit.Why = unitHeld, u.Message
			case in[u.Cluster] > 1 || u.Runs != "" || u.CRMID == "" || u.Phase == model.UnitDeleting:
				unit.What, unit.Why = unitMoving, strings.ToLower(string(u.Phase))
			}
			r.add(unit)
		}
	}
}

// askedCluster is the response of a configured cluster.
type askedCluster struct {
	url, answer string
	// failure is why the cluster's units are unknown.
	failure string
	// units maps the id of each unit in the cluster to its class; claimed holds the units that
	// belong to deployments.
	units   map[string]string
	claimed map[string]bool
}

// claim reports whether the cluster has a unit, and records that the unit has an owner.
func (c *askedCluster) claim(u model.UnitStatus) bool {
	if c == nil {
		return false
	}
	there := false
	for _, id := range []string{u.ID, u.CRMID} {
		if _, has := c.units[id]; has {
			c.claimed[id], there = true, true
		}
	}
	return there
}

// askTimeout limits the calls to one cluster.
const askTimeout = 20 * time.Second

// askClusters lists the units of all configured clusters concurrently. guessed names the clusters
// that have no configured protocol.
func askClusters(ctx context.Context, cfg crm.Config, guessed []string) (map[string]*askedCluster, error) {
	fleet, err := crm.NewFleet(cfg, metrics.NewSet(), slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, fmt.Errorf("make CRM clients: %w", err)
	}
	defer fleet.Close()
	local := cfg.LocalClusters()
	// A cluster with unusable settings returns that error when it is called.
	_ = fleet.Sync(local)
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	clusters := map[string]*askedCluster{}
	var all sync.WaitGroup
	for i := range local {
		spec := &local[i]
		c := &askedCluster{url: spec.BaseURL, units: map[string]string{}, claimed: map[string]bool{}}
		clusters[spec.Name] = c
		client, there := fleet.Client(spec.Name)
		if !there {
			continue
		}
		all.Go(func() {
			if _, err := client.Health(ctx); crm.ReasonOf(err) == crm.ReasonSpeaksGRPC && slices.Contains(guessed, spec.Name) {
				spec.Protocol = model.ProtocolGRPC // nodes detect the protocol in the same way
			}
		})
	}
	all.Wait()
	_ = fleet.Sync(local)
	for _, spec := range local {
		if client, there := fleet.Client(spec.Name); there {
			all.Go(func() { clusters[spec.Name].ask(ctx, client, spec.Protocol) })
		}
	}
	all.Wait()
	return clusters, nil
}

func (c *askedCluster) ask(ctx context.Context, client crm.Client, protocol model.ClusterProtocol) {
	health, err := client.Health(ctx)
	if err != nil {
		c.failure = crm.Printable(err.Error())
		c.answer = "does not answer over " + string(protocol) + ": " + c.failure
		return
	}
	c.answer = "answers over " + string(protocol) + ", " + strings.ToLower(health.Status)
	records, err := client.Records(ctx, crm.Origin{}, crm.RecordFilter{})
	if err != nil {
		c.failure = "it does not list its units: " + crm.Printable(err.Error())
		c.answer += "; " + c.failure
		return
	}
	for _, record := range records {
		if id := record.DeploymentUnitID; !unitphase.Gone(record.Status.Condition) {
			id = cmp.Or(id, record.ID)
			c.units[id] = record.ClassKey
		}
	}
}
