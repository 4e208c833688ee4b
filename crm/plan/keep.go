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
	// Platform means that the CRM is the stock one of the Object-as-a-Service platform. Its units have data grids that
	// hold objects, and deploying an existing unit again never changes the unit.
	Platform bool
	// InPlace means that what a unit runs can be changed without replacing the unit, so that it keeps its id.
	InPlace bool
}

// HasKubernetesAccess reports whether the cluster runs the platform's CRM, and we can observe its units and their data
// grids through the Kubernetes API.
func (m Capabilities) HasKubernetesAccess() bool { return m.Platform && m.InPlace }

// UnitAtStake is a recorded unit that a plan would delete along with the objects in its data grid. The unit stays, and
// its replacement waits, until a user allows the loss.
type UnitAtStake struct {
	Cluster, Unit string
	// Alternative tells the user how to make the change without losing the objects. It is "" if there is no way.
	Alternative string
	// Claim is the PersistentVolumeClaim that holds the objects, and Why explains why the plan does not keep using it.
	// Both are empty if the objects are in memory.
	Claim, Why string
}

// MatchRecorded returns a copy of a plan that is matched with the recorded units in have. A planned unit takes the id
// of a recorded unit that has the same content, or that can be changed in place because its data grid stays the same.
// Units whose deletion would lose objects are listed in UnitsAtStake, or in AwaitingHandover if other units receive the
// objects first. A unit whose replacement waits for access to Kubernetes (Plan.Blocked) is in neither list, because it
// stays anyway.
func MatchRecorded(p Plan, have []model.UnitStatus, capabilities func(cluster string) Capabilities) Plan {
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
	p.Units, p.UnitsAtStake, p.AwaitingHandover = units, nil, nil
	for i := range have {
		record := &have[i]
		if id, selected := kept[record.Cluster]; selected && id == record.ID || record.Adoption != "" || p.LeavesUnchanged(record.Cluster) {
			continue
		}
		switch {
		case !capabilities(record.Cluster).Platform || !HoldsObjects(p, *record, capabilities(record.Cluster)):
		case p.carries(record, capabilities):
			p.AwaitingHandover = append(p.AwaitingHandover, UnitAtStake{Cluster: record.Cluster, Unit: record.ID})
		case p.AllowsLossOf(*record), p.TakesOverVolume(record), record.Volume != nil && p.leavesAlone(record.Cluster):
		case record.Volume != nil:
			p.UnitsAtStake = append(p.UnitsAtStake, UnitAtStake{Cluster: record.Cluster, Unit: record.ID, Claim: record.LiveClaim(), Why: p.whyNotTakenOver(record)})
		default:
			p.UnitsAtStake = append(p.UnitsAtStake, UnitAtStake{Cluster: record.Cluster, Unit: record.ID, Alternative: p.alternativeFor(record, capabilities)})
		}
	}
	p.DropsSites = p.SelectionChanged && slices.ContainsFunc(p.UnitsAtStake, func(s UnitAtStake) bool { return p.UnitIn(s.Cluster) == nil })
	return p
}

// freeID returns the id for a new unit. This is normally the id that is derived from the unit's content. A shortened id
// is used if that one is too long for the platform's names. A different id is used if a recorded unit in the cluster
// still has the derived one. That happens if the recorded unit was created with this content, has since been changed in
// place, and can't be changed back.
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

// predecessor finds the recorded unit whose id a planned unit can take over: one with the same content, or else one
// that can be changed in place to that content. It prefers a running unit. The parameter there holds the recorded units
// of the cluster.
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
			grid = GridDigestOf(*unit)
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

// HoldsObjects reports whether a recorded unit may hold objects of a plan's deployment: it exists in its cluster with a
// data grid, and is not already being deleted. A Pending unit does not count either, because a unit that is wanted
// again during its deletion goes back to Pending.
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

// alternativeFor returns what the user could do so that the change does not lose a unit's objects, or "" if nothing
// helps.
func (p Plan) alternativeFor(record *model.UnitStatus, capabilities func(string) Capabilities) string {
	of := capabilities(record.Cluster)
	access := "give access to the Kubernetes of its cluster, see oprc-pm clusters access " + record.Cluster
	for i := range p.Units {
		unit := &p.Units[i]
		switch {
		case unit.TargetCluster == record.Cluster && (of.InPlace || record.Grid != GridDigestOf(*unit)):
			return ""
		case unit.TargetCluster == record.Cluster:
			return access
		}
	}
	if record.Copies && slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return ReplicatesObjects(&u) }) {
		return "give access to the Kubernetes of all clusters concerned, see oprc-pm clusters access " + record.Cluster
	}
	return ""
}

// HasRenamedUnits reports whether MatchRecorded has given any unit another id than the one derived from its content.
func (p Plan) HasRenamedUnits() bool {
	return slices.ContainsFunc(p.Units, func(u model.DeploymentUnit) bool { return u.StandsFor != "" })
}

// LossPermission returns the value to store in a deployment when a user allows the plan to lose objects. generation is
// the deployment's current generation. The permission applies only to this exact plan and to existing units. It does
// not cover objects that are stored in other units during or after the rollout.
func (p Plan) LossPermission(generation uint64) string {
	if p.Everywhere() && slices.ContainsFunc(p.UnitsAtStake, func(s UnitAtStake) bool { return p.UnitIn(s.Cluster) != nil }) {
		return fmt.Sprintf("%s.%s@%d", p.digest(), p.sitesDigest(), generation)
	}
	return fmt.Sprintf("%s@%d", p.digest(), generation)
}

// allowedBy parses a value of LossPermission, and returns the generation up to which units may lose their objects. It
// returns 0 if the permission was not given for the plan with this digest.
func allowedBy(allowance, digest string) uint64 {
	digests, text, _ := strings.Cut(allowance, "@")
	generation, err := strconv.ParseUint(text, 10, 64)
	if err != nil || !slices.Contains(strings.Split(digests, "."), digest) {
		return 0
	}
	return generation
}

// AllowsLossOf reports whether a user has allowed this plan to lose the objects of a unit.
func (p Plan) AllowsLossOf(record model.UnitStatus) bool {
	return p.LossAllowedUpTo > 0 && record.Generation <= p.LossAllowedUpTo ||
		p.SiteLossAllowedUpTo > 0 && record.Generation <= p.SiteLossAllowedUpTo && p.UnitIn(record.Cluster) != nil
}

// digest identifies a plan by the content and cluster of each unit.
func (p Plan) digest() string {
	var text strings.Builder
	for i := range p.Units {
		_, _ = fmt.Fprintf(&text, "%q %q\n", p.Units[i].TargetCluster, p.Units[i].Content())
	}
	return shortHash(sha256.Sum256([]byte(text.String())))
}

// UnitAtStakeIn returns the unit in a cluster whose objects the plan would lose, if there is one.
func (p Plan) UnitAtStakeIn(cluster string) (UnitAtStake, bool) {
	at := slices.IndexFunc(p.UnitsAtStake, func(s UnitAtStake) bool { return s.Cluster == cluster })
	if at < 0 {
		return UnitAtStake{}, false
	}
	return p.UnitsAtStake[at], true
}

// ObjectLossText explains to users which objects a waiting change would lose.
func (p Plan) ObjectLossText() string {
	clusters := make([]string, len(p.UnitsAtStake))
	for i, s := range p.UnitsAtStake {
		clusters[i] = s.Cluster
	}
	text := fmt.Sprintf("it would lose the objects of %s in %s", p.Class, model.NameList(slices.Compact(clusters)))
	if !p.ChangeWouldLoseObjects() {
		return text + ", which the placement no longer matches; the other sites do not wait"
	}
	if s, found := p.VolumeAtStake(); found {
		text += fmt.Sprintf(": %s, so objects stay behind on claim %s", s.Why, s.Claim)
	}
	return text
}

// VolumeAtStake returns the first of UnitsAtStake that keeps its objects on a volume, if there is one.
func (p Plan) VolumeAtStake() (UnitAtStake, bool) {
	at := slices.IndexFunc(p.UnitsAtStake, func(s UnitAtStake) bool { return s.Claim != "" })
	if at < 0 {
		return UnitAtStake{}, false
	}
	return p.UnitsAtStake[at], true
}

// ObjectLossOptions lists the user's options for a change that waits because it would lose objects. In an option with
// numbered steps, each step has its own line. If the change is not stored yet, the parameter lose tells the user how to
// allow the loss; otherwise it is empty. If the deployment moves to a cluster in which it left a PersistentVolumeClaim
// behind earlier, old is that claim.
func (p Plan) ObjectLossOptions(lose string, old model.BoundClaim) []string {
	if len(p.UnitsAtStake) == 0 {
		return nil
	}
	if p.Everywhere() {
		return p.siteLossOptions(lose)
	}
	var ways []string
	if !slices.ContainsFunc(p.UnitsAtStake, func(s UnitAtStake) bool { return s.Alternative == "" }) {
		ways = append(ways, "keep the objects: "+p.UnitsAtStake[0].Alternative)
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
	// The import must wait for the end of the rollout, or it would write into the data grid that is about to be
	// deleted.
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

// drop returns advice on how to withdraw a stored change that waits because it would lose objects. It returns "" if
// applying a deployment file can't withdraw the change.
func (p Plan) drop() string {
	var left []string
	for _, s := range p.UnitsAtStake {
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
