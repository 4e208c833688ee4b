package plan

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Capabilities describes how the CRM of a cluster handles its units.
type Capabilities struct {
	// Platform means that the units' data grids hold their objects in memory, and that deploying an
	// existing unit again never changes it.
	Platform bool
	// InPlace means that a unit's content can be changed while it keeps its id.
	InPlace bool
}

// Seen reports whether units and their data grids are visible in Kubernetes.
func (m Capabilities) Seen() bool { return m.Platform && m.InPlace }

// Stake is a recorded unit that a plan would delete along with the objects in its data grid. The
// unit stays, and its replacement waits, until a user allows the loss.
type Stake struct {
	Cluster, Unit string
	// Way is an alternative to losing the objects, or "" if there is none.
	Way string
	// Claim holds the objects, and Why explains why the plan does not keep using it. Both are empty
	// if the objects are in memory.
	Claim, Why string
}

// Keep matches a plan with the recorded units. A planned unit takes the id of a recorded unit that
// has the same content, or that can be changed in place because its data grid stays the same. Units
// whose deletion would lose objects are listed in the plan's Stakes, or in Leaving if other units
// receive the objects first. Nothing is at stake for a unit that is Blocked. The given plan is not
// modified.
func Keep(p Plan, have []model.UnitStatus, capabilities func(cluster string) Capabilities) Plan {
	long := func(u model.DeploymentUnit) bool { return len(u.ID) > maxGridUnitID }
	byCluster := func(a, b model.UnitStatus) int { return strings.Compare(a.Cluster, b.Cluster) }
	if !slices.IsSortedFunc(have, byCluster) {
		have = slices.Clone(have)
		slices.SortStableFunc(have, byCluster)
	}
	p.findBlocked(have, capabilities)
	if len(p.Units) == 0 && !p.Everywhere() || len(have) == 0 && !slices.ContainsFunc(p.Units, long) {
		return p
	}
	kept := make(map[string]string, len(p.Units)) // ids by cluster
	units := p.Units
	for i := range p.Units {
		unit := &p.Units[i]
		var id string
		there := UnitsIn(have, unit.TargetCluster)
		if record := predecessor(unit, there, capabilities); record != nil {
			id = record.ID
			kept[unit.TargetCluster] = id
		} else {
			id = freeID(unit, there, capabilities(unit.TargetCluster))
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
		if id, selected := kept[record.Cluster]; selected && id == record.ID || record.Adoption != "" || p.Spares(record.Cluster) {
			continue
		}
		switch {
		case !capabilities(record.Cluster).Platform || !HoldsObjects(p, *record, capabilities(record.Cluster)):
		case p.carries(record, capabilities):
			p.Leaving = append(p.Leaving, Stake{Cluster: record.Cluster, Unit: record.ID})
		case p.Allows(*record), p.TakesOver(record), record.Volume != nil && p.leavesAlone(record.Cluster):
		case record.Volume != nil:
			p.Stakes = append(p.Stakes, Stake{Cluster: record.Cluster, Unit: record.ID, Claim: record.LiveClaim(), Why: p.whyNotTakenOver(record)})
		default:
			p.Stakes = append(p.Stakes, Stake{Cluster: record.Cluster, Unit: record.ID, Way: p.wayOn(record, capabilities)})
		}
	}
	p.DropsSites = p.Reselects && slices.ContainsFunc(p.Stakes, func(s Stake) bool { return p.UnitIn(s.Cluster) == nil })
	return p
}

// freeID returns the id for a new unit. This is normally the id of its content. Another id is used
// if that one is too long for the platform's names, or if it belongs to a unit that has since been
// changed and cannot be given this content.
func freeID(unit *model.DeploymentUnit, there []model.UnitStatus, of Capabilities) string {
	id := unit.ID
	if of.Platform && len(id) > maxGridUnitID {
		hash := id[len(id)-idHashLength-1:]
		id = strings.TrimRight(id[:maxGridUnitID-len(hash)], "-") + hash
	}
	taken := func(u model.UnitStatus) bool { return u.ID == id }
	for try := 1; slices.ContainsFunc(there, taken); try++ {
		id = idBase(unit.ClassKey) + "-" + shortHash(sha256.Sum256(fmt.Appendf(nil, "%s %d", unit.Content(), try)))
	}
	return id
}

// predecessor finds the recorded unit that a planned unit continues: one with the same content, or
// else one that can be changed to it. It prefers a running unit. there holds the units of the
// cluster.
func predecessor(unit *model.DeploymentUnit, there []model.UnitStatus, capabilities func(string) Capabilities) *model.UnitStatus {
	var same, found *model.UnitStatus
	grid := ""
	for i := range there {
		record := &there[i]
		if record.Adoption != "" {
			continue // its content is unknown
		}
		of := capabilities(record.Cluster)
		if of.Platform && record.CRMID == "" && len(record.ID) > maxGridUnitID {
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
			continue // it has no data grid to keep, and cannot get one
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

// HoldsObjects reports whether a recorded unit may hold objects of a plan's deployment: it exists
// in its cluster with a data grid, and is not already being deleted. A unit that is wanted again
// during its deletion is Pending.
func HoldsObjects(p Plan, record model.UnitStatus, of Capabilities) bool {
	if record.Volume != nil {
		return record.Served && record.Phase != model.UnitDeleting // even if its cluster has lost the unit
	}
	if m := record.Modules; m.NeverRan && (m.State == model.ModulesFailed || m.Retries > 0) {
		return false // its pod is replaced until its modules load, so correcting their URL loses nothing more
	}
	return record.CRMID != "" && !(of.Platform && len(record.ID) > maxHoldingUnitID) &&
		record.Phase != model.UnitDeleting && record.Phase != model.UnitPending && (p.Stateful || record.Stateful)
}

// wayOn returns what the user could do to keep a unit while its content changes.
func (p Plan) wayOn(record *model.UnitStatus, capabilities func(string) Capabilities) string {
	of := capabilities(record.Cluster)
	access := "give access to the Kubernetes of its cluster, see oprc-pm clusters access " + record.Cluster
	for i := range p.Units {
		unit := &p.Units[i]
		switch {
		case unit.TargetCluster == record.Cluster && (of.InPlace || record.Grid != GridOf(*unit)):
			return ""
		case unit.TargetCluster == record.Cluster:
			return access
		}
	}
	if record.Copies && slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return Copies(&u) }) {
		return "give access to the Kubernetes of all clusters concerned, see oprc-pm clusters access " + record.Cluster
	}
	return ""
}

// Renames reports whether any unit of the plan has an id that differs from the id of its content.
func (p Plan) Renames() bool {
	return slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return u.StandsFor != "" })
}

// Allowance returns the value to store in a deployment of this generation when a user allows the
// plan to lose objects. It applies only to this exact plan and to existing units. It does not cover
// objects that are stored in other units during or after the rollout.
func (p Plan) Allowance(generation uint64) string {
	if p.Everywhere() && slices.ContainsFunc(p.Stakes, func(s Stake) bool { return p.UnitIn(s.Cluster) != nil }) {
		return fmt.Sprintf("%s.%s@%d", p.digest(), p.sitesDigest(), generation)
	}
	return fmt.Sprintf("%s@%d", p.digest(), generation)
}

// allowedBy returns the generation up to which an allowance permits losing units, if it has the digest.
func allowedBy(allowance, digest string) uint64 {
	digests, text, _ := strings.Cut(allowance, "@")
	generation, err := strconv.ParseUint(text, 10, 64)
	if err != nil || !slices.Contains(strings.Split(digests, "."), digest) {
		return 0
	}
	return generation
}

// Allows reports whether the objects of a unit may be lost.
func (p Plan) Allows(record model.UnitStatus) bool {
	return p.Allowed > 0 && record.Generation <= p.Allowed ||
		p.AllowedInSites > 0 && record.Generation <= p.AllowedInSites && p.UnitIn(record.Cluster) != nil
}

// digest identifies a plan by the content and cluster of each unit.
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

// StakesText explains to users which objects a waiting change would lose.
func (p Plan) StakesText() string {
	clusters := make([]string, len(p.Stakes))
	for i, s := range p.Stakes {
		clusters[i] = s.Cluster
	}
	text := fmt.Sprintf("it would lose the objects of %s in %s", p.Class, model.NameList(slices.Compact(clusters)))
	if !p.ChangeWaits() {
		return text + ", which the placement no longer matches; the other sites do not wait"
	}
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

// Ways lists the user's options for a change that waits because of objects. Numbered steps have lines of their own. If the
// change is not stored yet, lose says how to allow the loss; otherwise it is empty. old is a claim
// from an earlier stay in the cluster to which the change moves the deployment.
func (p Plan) Ways(lose string, old model.BoundClaim) []string {
	if len(p.Stakes) == 0 {
		return nil
	}
	if p.Everywhere() {
		return p.siteWays(lose)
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
	steps := []string{"stop the writers", fmt.Sprintf("oprc-pm objects export %[1]s -f %[1]s.jsonl", p.Deployment)}
	if old.Name != "" { // an import leaves the objects that it lacks, so those that were deleted since would return
		steps = append(steps, fmt.Sprintf("delete the old claim in cluster %s: kubectl -n %s %s", p.Units[0].TargetCluster, old.Namespace, model.DeleteClaimsCommand(old.Name)))
	}
	// An import before the end of the rollout would write into the data grid that is about to go.
	steps = append(steps, lose, "oprc-pm rollout status "+p.Deployment+" --wait", fmt.Sprintf("oprc-pm objects import %[1]s -f %[1]s.jsonl", p.Deployment))
	carry := "carry the objects over:"
	for i, step := range steps {
		carry += fmt.Sprintf("\n%d. %s", i+1, step)
	}
	ways = append(ways, carry, "lose the objects: "+lose)
	if old.Name != "" {
		ways = append(ways, "if you keep the old claim, the class continues with its old objects; after a failover it may hold their only copy, so take a snapshot of it before you delete it")
	}
	return ways
}

// drop returns how to withdraw a stored, waiting change without a loss, or "" if no file can do
// that.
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
	former := "apply the previous file again"
	if len(left) > 0 { // a file that does not name the cluster would not move the deployment back
		former += ", with " + model.NameList(slices.Compact(left)) + " in target_envs"
	}
	return former
}
