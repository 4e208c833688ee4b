package plan

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Manners are how the CRM of a cluster treats its units.
type Manners struct {
	// Platform: the units' data grids hold their objects in memory, and a unit that the
	// CRM has is never changed by deploying it again.
	Platform bool
	// InPlace: what a unit runs can be changed under its id.
	InPlace bool
	// Hindrance is why it cannot be done for now though the cluster allows it.
	Hindrance string
}

// Seen tells whether units and their data grids can be looked at in Kubernetes.
func (m Manners) Seen() bool { return m.Platform && m.InPlace }

// Stake is a recorded unit that a plan would end together with the objects in its data
// grid. It stays until somebody allows that, and what would take its place waits.
type Stake struct {
	Cluster, Unit string
	// Way is another way on than losing the objects; empty: there is none.
	Way string
	// Claim has the objects, and Why says why the plan does not go on with it; empty: they are in
	// memory.
	Claim, Why string
}

// Keep joins a plan with the units that are recorded. Units of the plan take the ids of
// those that they go on with: which have the same content, or can be given it in place,
// since their data grid stays what it is. Whose end would lose objects is in the plan's
// Stakes, or in its Leaving where others get the objects first. The plan that is given
// stays as it is.
func Keep(p Plan, have []model.UnitStatus, manners func(cluster string) Manners) Plan {
	long := func(u model.DeploymentUnit) bool { return len(u.ID) > maxGridUnitID }
	if len(p.Units) == 0 || len(have) == 0 && !slices.ContainsFunc(p.Units, long) {
		return p
	}
	byCluster := func(a, b model.UnitStatus) int { return strings.Compare(a.Cluster, b.Cluster) }
	if !slices.IsSortedFunc(have, byCluster) {
		have = slices.Clone(have)
		slices.SortStableFunc(have, byCluster)
	}
	kept := make(map[string]string, len(p.Units)) // ids by cluster
	units := p.Units
	for i := range p.Units {
		unit := &p.Units[i]
		var id string
		there := unitsIn(have, unit.TargetCluster)
		if record := predecessor(unit, there, manners); record != nil {
			id = record.ID
			kept[unit.TargetCluster] = id
		} else {
			id = freeID(unit, there, manners(unit.TargetCluster))
		}
		if id != unit.ID {
			if &units[0] == &p.Units[0] {
				units = slices.Clone(p.Units)
			}
			units[i].ID, units[i].StandsFor = id, unit.ID
		}
	}
	p.Units, p.Stakes, p.Leaving = units, nil, nil
	for i := range have {
		record := &have[i]
		if id, selected := kept[record.Cluster]; selected && id == record.ID || record.Adoption != "" {
			continue
		}
		switch {
		case !manners(record.Cluster).Platform || !HoldsObjects(p, *record, manners(record.Cluster)):
		case p.carries(record, manners):
			p.Leaving = append(p.Leaving, Stake{Cluster: record.Cluster, Unit: record.ID})
		case p.Allows(*record), p.TakesOver(record):
		case record.Volume != nil:
			p.Stakes = append(p.Stakes, Stake{Cluster: record.Cluster, Unit: record.ID, Claim: record.Volume.Claim, Why: p.whyNotTakenOver(record)})
		default:
			p.Stakes = append(p.Stakes, Stake{Cluster: record.Cluster, Unit: record.ID, Way: p.wayOn(record, manners)})
		}
	}
	return p
}

// unitsIn returns the records of a cluster out of those that are sorted by cluster.
func unitsIn(have []model.UnitStatus, cluster string) []model.UnitStatus {
	start, found := slices.BinarySearchFunc(have, cluster, func(u model.UnitStatus, name string) int { return strings.Compare(u.Cluster, name) })
	end := start
	for found && end < len(have) && have[end].Cluster == cluster {
		end++
	}
	return have[start:end]
}

// freeID is the id of a new unit: its content's, unless that is too long for the platform's
// names, or a unit has it that was given another content since, and cannot be given this one.
func freeID(unit *model.DeploymentUnit, there []model.UnitStatus, of Manners) string {
	id := unit.ID
	if of.Platform && of.Hindrance == "" && len(id) > maxGridUnitID {
		hash := id[len(id)-idHashLength-1:]
		id = strings.TrimRight(id[:maxGridUnitID-len(hash)], "-") + hash
	}
	taken := func(u model.UnitStatus) bool { return u.ID == id }
	for try := 1; slices.ContainsFunc(there, taken); try++ {
		id = idBase(unit.ClassKey) + "-" + shortHash(sha256.Sum256(fmt.Appendf(nil, "%s %d", unit.Content(), try)))
	}
	return id
}

// predecessor finds the recorded unit that a unit of a plan goes on with: the one with
// this content, else one that can be given it. Of several it is one that runs. there are
// the units of its cluster.
func predecessor(unit *model.DeploymentUnit, there []model.UnitStatus, manners func(string) Manners) *model.UnitStatus {
	var same, found *model.UnitStatus
	grid := ""
	for i := range there {
		record := &there[i]
		if record.Adoption != "" {
			continue // nobody knows what it runs
		}
		of := manners(record.Cluster)
		if of.Platform && of.Hindrance == "" && record.CRMID == "" && len(record.ID) > maxGridUnitID {
			continue // the platform refuses the id
		}
		if record.Content() == unit.Content() && (record.ID == unit.ID || record.Phase != model.UnitDeleting) {
			if same == nil || same.CRMID == "" || same.Phase == model.UnitDeleting {
				same = record
			}
			continue
		}
		if record.Phase == model.UnitDeleting || record.CRMID == "" || !of.InPlace || of.Platform && record.Grid == "" {
			continue
		}
		if of.Platform && len(record.ID) > maxHoldingUnitID {
			continue // it has no data grid to go on with, and can get none
		}
		if grid == "" && of.Platform {
			grid = GridOf(*unit)
		}
		if (record.Grid == grid || !of.Platform) && (found == nil || found.Phase != model.UnitRunning && record.Phase == model.UnitRunning) {
			found = record
		}
	}
	if same != nil {
		return same
	}
	return found
}

// HoldsObjects tells whether a recorded unit may hold objects of a plan's deployment:
// its cluster has it with a data grid, and it is not on its way out already. One that is
// wanted again while it was on its way out is Pending.
func HoldsObjects(p Plan, record model.UnitStatus, of Manners) bool {
	if record.Volume != nil {
		return record.Served && record.Phase != model.UnitDeleting // also while its cluster has lost the unit
	}
	return record.CRMID != "" && !(of.Platform && len(record.ID) > maxHoldingUnitID) &&
		record.Phase != model.UnitDeleting && record.Phase != model.UnitPending && (p.Stateful || record.Stateful)
}

// wayOn is how a unit could stay while what it runs changes.
func (p Plan) wayOn(record *model.UnitStatus, manners func(string) Manners) string {
	of := manners(record.Cluster)
	access := "give access to the Kubernetes of its cluster, see oprc-pm clusters access " + record.Cluster
	for i := range p.Units {
		unit := &p.Units[i]
		switch {
		case unit.TargetCluster == record.Cluster && (of.InPlace || record.Grid != GridOf(*unit)):
			return ""
		case unit.TargetCluster == record.Cluster && of.Hindrance != "":
			return "wait until " + of.Hindrance
		case unit.TargetCluster == record.Cluster:
			return access
		}
	}
	switch {
	case !record.Copies || !slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return Copies(&u) }):
	case of.Hindrance != "":
		return "wait until " + of.Hindrance
	default:
		return "give access to the Kubernetes of all clusters concerned, see oprc-pm clusters access " + record.Cluster
	}
	return ""
}

// Renames tells whether units of the plan have ids that are not their content's.
func (p Plan) Renames() bool {
	return slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return u.StandsFor != "" })
}

// Allowance is what is noted in a deployment of this generation when somebody allows that the
// plan loses objects. It holds for this very plan, and for units that there are: what comes to
// be stored in others, while this plan is carried out or later, was not allowed to be lost.
func (p Plan) Allowance(generation uint64) string {
	return fmt.Sprintf("%s@%d", p.digest(), generation)
}

// allowedBy is the generation up to which units may be lost by what was noted.
func (p Plan) allowedBy(allowance string) uint64 {
	digest, text, _ := strings.Cut(allowance, "@")
	generation, err := strconv.ParseUint(text, 10, 64)
	if err != nil || digest != p.digest() {
		return 0
	}
	return generation
}

// Allows tells whether the objects of a unit may be lost.
func (p Plan) Allows(record model.UnitStatus) bool {
	return p.Allowed > 0 && record.Generation <= p.Allowed
}

// digest names a plan by its units: which content in which cluster.
func (p Plan) digest() string {
	var text strings.Builder
	for i := range p.Units {
		_, _ = fmt.Fprintf(&text, "%q %q\n", p.Units[i].TargetCluster, p.Units[i].Content())
	}
	return shortHash(sha256.Sum256([]byte(text.String())))
}

// StakeIn returns the stake in a cluster, if there is one.
func (p Plan) StakeIn(cluster string) (Stake, bool) {
	at := slices.IndexFunc(p.Stakes, func(s Stake) bool { return s.Cluster == cluster })
	if at < 0 {
		return Stake{}, false
	}
	return p.Stakes[at], true
}

// StakesText says for people what a change would cost, so that it waits.
func (p Plan) StakesText() string {
	clusters := make([]string, len(p.Stakes))
	for i, s := range p.Stakes {
		clusters[i] = s.Cluster
	}
	text := fmt.Sprintf("it would lose the objects of %s in %s", p.Class, model.NameList(slices.Compact(clusters)))
	if s, found := p.VolumeStake(); found {
		text += fmt.Sprintf(": %s, so objects stay behind on claim %s", s.Why, s.Claim)
	}
	return text
}

// VolumeStake returns the stake whose objects are on a volume, if there is one.
func (p Plan) VolumeStake() (Stake, bool) {
	at := slices.IndexFunc(p.Stakes, func(s Stake) bool { return s.Claim != "" })
	if at < 0 {
		return Stake{}, false
	}
	return p.Stakes[at], true
}

// Ways are the ways on for a change that waits for objects, each a line. lose is how to
// allow the loss while the change is not stored; empty: it is stored.
func (p Plan) Ways(lose string) []string {
	if len(p.Stakes) == 0 {
		return nil
	}
	var ways []string
	if !slices.ContainsFunc(p.Stakes, func(s Stake) bool { return s.Way == "" }) {
		ways = append(ways, "keep the objects: "+p.Stakes[0].Way)
	}
	if lose == "" {
		lose = "oprc-pm rollout resume " + p.Deployment + " --lose-objects"
		if drop := p.drop(); drop != "" {
			ways = append(ways, "drop the change: "+drop)
		}
	}
	return append(ways, "lose the objects: "+lose)
}

// drop is how to end the wait of a stored change without a loss; empty: no file does.
func (p Plan) drop() string {
	var left []string
	for _, s := range p.Stakes {
		switch {
		case slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return u.TargetCluster == s.Cluster }):
		case slices.ContainsFunc(p.Avoided, func(a model.AvoidedCluster) bool { return a.Cluster == s.Cluster }):
			return ""
		default:
			left = append(left, s.Cluster)
		}
	}
	former := "apply the former file again"
	if len(left) > 0 { // one that leaves the place open would not lead back
		former += ", with " + model.NameList(slices.Compact(left)) + " in target_envs"
	}
	return former
}
