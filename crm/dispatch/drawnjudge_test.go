package dispatch

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The judge of TestDrawnHistories reads only what a user can see: the clusters, their gateways and the
// public records. It keeps a frame of them every frameTime, and checks these rules:
//
//	R1 No cluster gets a revision that is not good unless all its gates admitted it.
//	R2 A rollback changes only clusters that run a rejected revision, and gives them the good one's content.
//	R3 No reachable, selected cluster stays without a unit, unless a gate holds it and the status says so.
//	R4 No rejected revision stays in a reachable cluster, unless a gate holds it and the status says so.
//	R5 During a pause, no release and no catch-up begins. No object is lost without permission.
//	R6 A revision is good only with its soak, check and approval.
//	R8 If faults end and a person answers, all clusters reach one revision.

const (
	frameTime = 2 * time.Second
	// drawnPatience is how long a repair or a return may take to reach a cluster.
	drawnPatience = 2 * time.Minute
)

// drawnTrial is a version that was released under a policy. The first one is unjudged, as is one that a
// restore has adopted: they need no soak, check or approval.
type drawnTrial struct {
	drawnVersion
	policy   model.Rollout
	unjudged bool
}

// drawnIntent is what the user has asked for, and what has passed.
type drawnIntent struct {
	update, good, approved *drawnTrial
	paused, restored       bool
	// pinnedTo is the revision of the rollback in force, or 0.
	pinnedTo uint64
	rejected map[drawnVersion]bool
}

type drawnFrame struct {
	drawnIntent
	d     model.Deployment
	sites map[string]drawnSite
}

// drawnSite is one cluster in a frame.
type drawnSite struct {
	// has is the content of its newest unit. units names all its units, and recorded names the contents
	// that the control plane has recorded for it.
	has                        drawnVersion
	units, recorded            string
	offline, drained, selected bool
	// checks counts the calls of the check so far, and losses the units that were deleted by hand.
	checks, losses int
}

// drawnRecord is what has happened so far.
type drawnRecord struct {
	drawnIntent
	frames []drawnFrame
	steps  []string
	// trials has the trial of each revision up to revision.
	trials   map[uint64]*drawnTrial
	revision uint64
	offline  map[string]bool
	losses   map[string]int
	// stored has the object that each site must keep. broken has the earliest breach of each rule.
	stored, broken map[string]string
}

func newDrawnRecord() drawnRecord {
	return drawnRecord{
		trials: map[uint64]*drawnTrial{}, offline: map[string]bool{}, losses: map[string]int{}, stored: map[string]string{}, broken: map[string]string{},
	}
}

// saysHeld reports whether the status names a gate that holds repairs and returns in a site.
func saysHeld(d model.Deployment, site string) bool {
	isHeld := func(s model.SiteTrouble) bool { return s.Cluster == site && s.State == model.SiteHeld }
	isNamed := regexp.MustCompile(`held in [a-d, ]*` + site + `[a-d, ]*: `).MatchString(cmp.Or(d.RolloutStatus, &model.RolloutStatus{}).Text())
	return isNamed || objectsAtStake(d) || d.Sites() != nil && slices.ContainsFunc(d.Sites().Worst, isHeld)
}

func objectsAtStake(d model.Deployment) bool {
	return progressOf(d.Conditions).Reason == model.ReasonObjectsAtStake
}

func needsFormerPackage(d model.Deployment) bool {
	return strings.Contains(progressOf(d.Conditions).Message, "former package")
}

func isComplete(d model.Deployment) bool {
	s := d.RolloutStatus
	return s != nil && s.Generation == d.Generation && s.Phase == model.RolloutComplete
}

func (p *player) note(format string, args ...any) {
	p.steps = append(p.steps, fmt.Sprintf("%5ds  ", len(p.frames)*int(frameTime.Seconds()))+fmt.Sprintf(format, args...))
}

func (p *player) breaks(rule string, frame int, format string, args ...any) {
	s := cmp.Or(p.frames[frame].d.RolloutStatus, &model.RolloutStatus{})
	text := fmt.Sprintf("%5ds: %s (revision %d is %s %s: %s)", frame*int(frameTime.Seconds()), fmt.Sprintf(format, args...), s.Revision, s.Phase, s.Reason, s.Message)
	p.broken[rule] = min(text, cmp.Or(p.broken[rule], text))
}

func (p *player) records() (units []model.UnitStatus) {
	_, err := p.store.View(p.t.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		units, err = storage.DecodeUnits(r, "cart")
		return err
	})
	p.must(err)
	return units
}

// rollBack notes a rollback, which rejects the versions of all later revisions.
func (p *player) rollBack(to uint64) {
	p.rejected = maps.Collect(maps.All(p.rejected)) // earlier frames keep theirs
	for number, trial := range p.trials {
		if number > to && trial.drawnVersion != p.trials[to].drawnVersion {
			p.rejected[trial.drawnVersion] = true
		}
	}
	p.pinnedTo, p.update, p.good = to, p.trials[to], p.trials[to]
}

// watch lets time pass, and keeps its frames.
func (p *player) watch(span time.Duration) {
	var index uint64
	var units []model.UnitStatus
	for range span / frameTime {
		p.pass(frameTime)
		if now := p.store.Status().AppliedIndex; now != index {
			index, units = now, p.records()
			p.follow(p.deployment())
		}
		f := drawnFrame{drawnIntent: p.drawnIntent, d: p.deployment(), sites: map[string]drawnSite{}}
		for name := range p.sims {
			f.sites[name] = p.look(name, f.d, units)
		}
		p.frames = append(p.frames, f)
	}
}

// follow notes new revisions, automatic rollbacks and what has become good.
func (p *player) follow(d model.Deployment) {
	if to := d.PinnedTo(); to != 0 && to != p.pinnedTo {
		p.note("(an automatic rollback to revision %d)", to)
		if p.good != nil && p.trials[to].drawnVersion != p.good.drawnVersion {
			p.breaks("R2", len(p.frames)-1, "the rollback goes to %v, and not to the good %v", p.trials[to].drawnVersion, p.good.drawnVersion)
		}
		p.rollBack(to)
	}
	for ; p.revision < d.Revision; p.revision++ {
		p.trials[p.revision+1] = p.update
	}
	if p.good == p.update || p.restored || p.trials[d.Revision] != p.update {
		return
	}
	if revisions := p.revisions(); revisions[len(revisions)-1].GoodSince != nil {
		p.note("(revision %d is good)", d.Revision)
		p.good = p.update
	}
}

func (p *player) look(name string, d model.Deployment, records []model.UnitStatus) drawnSite {
	s := drawnSite{offline: p.offline[name], drained: p.specs[name].Draining, losses: p.losses[name], checks: int(p.sims[name].Counts()["invoke"])}
	s.selected = slices.ContainsFunc(d.PlacedOn, func(c model.PlacedCluster) bool { return c.Cluster == name })
	if d.Placement != nil {
		s.selected = p.specs[name].Labels["tier"] == "edge" && (len(d.TargetEnvs) == 0 || slices.Contains(d.TargetEnvs, name))
	}
	s.selected = s.selected && !s.drained
	units := p.sims[name].Units()
	slices.SortFunc(units, func(a, b sim.Unit) int { return a.AcceptedAt.Compare(b.AcceptedAt) })
	for _, u := range units {
		var methods []string
		for _, b := range u.Unit.FunctionBindings {
			methods = append(methods, b.Name)
		}
		slices.Sort(methods)
		f := u.Unit.Functions[0]
		s.has = drawnVersion{*f.ProvisionConfig.ContainerImage, f.FunctionKey, strings.Join(methods, " "), u.Unit.ODGM.Options["drawn"]}
		s.units += fmt.Sprint(u.Unit.ID, u.AcceptedAt.UnixNano(), s.has)
	}
	for _, u := range records {
		if u.Cluster == name && u.Phase != model.UnitDeleting {
			s.recorded += u.Content()
		}
	}
	return s
}

// callAll returns an error unless every method of a version answers with its image at a site's gateway.
func (p *player) callAll(site string, v drawnVersion) error {
	for method := range strings.SplitSeq(v.methods, " ") {
		if answer, err := p.sims[site].Gateway().Invoke(cartClass, "o", method); err != nil || answer.Image != v.image {
			return cmp.Or(err, fmt.Errorf("%s answers with %s", method, answer.Image))
		}
	}
	return nil
}

// unsettled says what keeps the fleet from running the update and nothing else, or returns "".
func (p *player) unsettled() string {
	f := p.frames[len(p.frames)-1]
	for name := range strings.FieldsSeq(drawnSites) {
		s, wanted := f.sites[name], p.update.drawnVersion
		switch {
		case !s.selected && s.units != "":
			return name + " is not selected, and has a unit"
		case !s.selected:
		case s.has != wanted, len(p.unitsIn(name)) != 1:
			return fmt.Sprintf("%s has %v, and not %v alone", name, s.has, wanted)
		case p.callAll(name, wanted) != nil:
			return fmt.Sprintf("a call fails in %s: %v", name, p.callAll(name, wanted))
		}
	}
	if !isComplete(f.d) || f.d.Condition != model.DeploymentRunning {
		return "the deployment is " + string(f.d.Condition)
	}
	if p.good != p.update {
		return "no good revision has the update"
	}
	return ""
}

func (p *player) storeObjects() {
	for name, s := range p.frames[len(p.frames)-1].sites {
		if s.selected && p.objects != "nowhere" && p.stored[name] == "" {
			p.stored[name] = fmt.Sprint(name, len(p.frames))
			p.must(p.sims[name].Gateway().Put(cartClass, p.stored[name], []byte("1")))
		}
	}
	p.watch(5 * frameTime) // the data grids copy them
}

// expectObjects checks R5 in the sites that answer.
func (p *player) expectObjects() {
	for site, id := range p.stored {
		last := len(p.frames) - 1
		if _, err := p.sims[site].Gateway().Get(cartClass, id); err != nil && p.callAll(site, p.frames[last].sites[site].has) == nil {
			p.breaks("R5", last, "%s has lost its object without permission: %v", site, err)
		}
	}
}

// expectSamePods checks that no pod starts or ends while do runs.
func (p *player) expectSamePods(do func()) {
	pods := func() string {
		var all []any
		for site := range strings.FieldsSeq(drawnSites) {
			r, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, p.sims[site].URL()+"/api/v1/namespaces/"+site+"/pods", nil)
			p.must(err)
			response, err := (&http.Client{Transport: p.network.Transport()}).Do(r)
			p.must(err)
			var list struct {
				Items []struct{ Metadata struct{ Name string } }
			}
			p.must(cmp.Or(json.NewDecoder(response.Body).Decode(&list), response.Body.Close()))
			all = append(all, list)
		}
		return fmt.Sprint(all)
	}
	before := pods()
	if do(); pods() != before {
		p.breaks("R1", len(p.frames)-1, "pods have restarted after a restore")
	}
}

// judge checks the frames, and reports the earliest breach of each rule with the history.
func (p *player) judge() {
	var arrivals []drawnArrival
	for name := range strings.FieldsSeq(drawnSites) {
		arrivals = append(arrivals, p.arrivalsIn(name)...)
		p.judgeDelays(name)
	}
	for _, a := range arrivals {
		p.judgeArrival(a)
		p.judgeWave(a, arrivals)
	}
	for i := 1; i < len(p.frames); i++ {
		p.judgeVerdict(i, arrivals)
		p.judgeRollback(i)
	}
	for _, rule := range slices.Sorted(maps.Keys(p.broken)) {
		p.t.Errorf("%s is broken at %s", rule, strings.TrimSpace(p.broken[rule]))
	}
	if p.t.Failed() {
		p.t.Logf("the history:\n%s", strings.Join(p.steps, "\n"))
	}
}

// drawnArrival is a version that reached a site in frame at. The change began in frame began, when the
// site's records changed. The site had the version replaced then, or none.
type drawnArrival struct {
	site              string
	version, replaced drawnVersion
	began, at         int
}

// arrivalsIn lists the versions that reached a site. A unit that returns as it was is not among them,
// nor is one that remains when a newer one ends.
func (p *player) arrivalsIn(name string) (arrivals []drawnArrival) {
	var last drawnVersion
	began, lastBegan := 0, 0
	for i := 1; i < len(p.frames); i++ {
		before, now := p.frames[i-1].sites[name], p.frames[i].sites[name]
		// A change that ends the old unit first has begun with that.
		if replacing := before.recorded == "" && before.selected && began > lastBegan; now.recorded != before.recorded && !replacing {
			began = i
		}
		if !now.selected {
			lastBegan = began // a unit that ends with its place makes room for no other
		}
		if !now.selected && now.units == "" {
			last = drawnVersion{}
		}
		if now.units == "" || now.has == last {
			continue
		}
		if remained := strings.Contains(before.units, now.units); !remained {
			arrivals = append(arrivals, drawnArrival{name, now.has, p.frames[max(began, 1)-1].sites[name].has, began, i})
		}
		last, lastBegan = now.has, began
	}
	return arrivals
}

// judgeArrival checks that the gates admitted a version at some time between the start of the change and its effect.
func (p *player) judgeArrival(a drawnArrival) {
	var rule, objection string
	for _, f := range p.frames[a.began : a.at+1] {
		if rule, objection = f.objection(a); rule == "" {
			return
		}
	}
	p.breaks(rule, a.at, "%s got %v %s", a.site, a.version, objection)
}

// objection returns the rule that a change would break in this frame, or "".
func (f drawnFrame) objection(a drawnArrival) (rule, text string) {
	policy, status := f.update.policy, cmp.Or(f.d.RolloutStatus, &model.RolloutStatus{})
	isGood := f.good != nil && a.version == f.good.drawnVersion
	isRepairOrReturn := a.replaced == drawnVersion{} || f.rejected[a.replaced]
	stops := policy.Wave != nil && policy.OnFailure != model.OnFailureContinue || status.Reason == model.RolloutCheckFailed
	switch {
	case f.restored:
		return "R1", "from a restored backup"
	case isGood && isRepairOrReturn:
	case !isGood && a.version != f.update.drawnVersion:
		return map[bool]string{true: "R2", false: "R1"}[f.pinnedTo != 0], "which is neither the good version nor the update"
	case f.paused:
		return "R5", "during a pause"
	case f.sites[a.site].offline:
		return "R1", "by a change that began while it was offline"
	case isGood, f.update.unjudged:
	case policy.Canary != nil && f.approved != f.update && !policy.IsCanary(a.site, nil):
		return "R1", "without an approval"
	case stops && status.Phase == model.RolloutFailed && status.Generation == f.d.Generation:
		return "R1", "after the rollout had failed"
	}
	return "", ""
}

// isRelease reports whether an arrival has replaced a unit with a trial's version before that was good.
func (p *player) isRelease(a drawnArrival, trial *drawnTrial) bool {
	f := p.frames[a.began]
	isOnTrial := f.update == trial && f.good != trial && !f.restored
	return isOnTrial && a.version == trial.drawnVersion && a.replaced != drawnVersion{}
}

// hasPassed reports whether an arrival has had its soak and its check by a frame.
func (p *player) hasPassed(a drawnArrival, policy model.Rollout, frame int) bool {
	soaked := time.Duration(frame-a.at)*frameTime >= policy.Soak.Value() && frame > a.at
	checked := !a.version.isBad() && p.frames[frame].sites[a.site].checks > p.frames[a.at-1].sites[a.site].checks
	return soaked && !strings.HasPrefix(a.version.image, "stuck") && (policy.Check == nil || checked)
}

// isExcused reports whether the waves may have gone on without an arrival by a frame.
func (p *player) isExcused(a drawnArrival, policy model.Rollout, frame int) bool {
	mayBeOffline := policy.MaxOffline != nil || p.everywhere
	continues := a.version.isBad() && policy.OnFailure == model.OnFailureContinue
	isOverdue := time.Duration(frame-a.began+1)*frameTime >= policy.ProgressDeadline.Or(p.cfg.rolloutDefaults().Deadline)
	isSetBack := strings.HasPrefix(a.version.image, "stuck") && mayBeOffline && isOverdue
	return continues || isSetBack || slices.ContainsFunc(p.frames[a.began:frame+1], func(f drawnFrame) bool {
		return !f.sites[a.site].selected || f.sites[a.site].offline && mayBeOffline
	})
}

// judgeWave checks the size of a release's wave, and that the earlier waves had passed.
func (p *player) judgeWave(a drawnArrival, arrivals []drawnArrival) {
	trial := p.frames[a.began].update
	if !p.isRelease(a, trial) || trial.unjudged || trial.policy.Wave == nil {
		return
	}
	together := 0
	for _, b := range arrivals {
		switch {
		case !p.isRelease(b, trial), b.began > a.began:
		case b.began == a.began:
			together++
		case !p.hasPassed(b, trial.policy, a.began) && !p.isExcused(b, trial.policy, a.began):
			p.breaks("R1", a.began, "%s got %v before %s had passed", a.site, a.version, b.site)
		}
	}
	if together > trial.policy.Wave.Of(len(p.sims), 1, 1) {
		p.breaks("R1", a.began, "%d clusters got %v in one wave", together, a.version)
	}
}

// judgeVerdict checks a revision that has just become good or complete.
func (p *player) judgeVerdict(i int, arrivals []drawnArrival) {
	before, f := p.frames[i-1], p.frames[i]
	isDisturbed := func(s drawnSite) bool { return s.offline || s.drained }
	isCalm := !slices.ContainsFunc(slices.Collect(maps.Values(f.sites)), isDisturbed) && len(f.d.AvoidedClusters) == 0
	hasCompleted := isComplete(f.d) && (!isComplete(before.d) || before.d.Generation != f.d.Generation)
	if hasCompleted && isCalm && objectsAtStake(f.d) {
		p.breaks("R6", i, "a held change is complete")
	}
	if f.good == before.good || f.good == nil || f.good.unjudged || f.pinnedTo != 0 {
		return
	}
	trial, behind := f.good, 0
	asked := slices.ContainsFunc(p.frames[:i], func(e drawnFrame) bool { return e.update == trial && e.d.AwaitsApproval() })
	if trial.isBad() || asked && f.approved != trial {
		p.breaks("R6", i, "%v is good, but it does not work or lacks its approval", trial.drawnVersion)
	}
	for name, s := range f.sites {
		switch {
		case !s.selected, s.units == "", s.has == trial.drawnVersion:
		case s.offline:
			behind++
		default:
			p.breaks("R6", i, "%v is good, and %s has %v", trial.drawnVersion, name, s.has)
		}
	}
	if allowed := cmp.Or(trial.policy.MaxOffline, new(model.Share(map[bool]string{true: "50%", false: "0"}[p.everywhere]))); behind > allowed.AtMost(len(p.sims)) {
		p.breaks("R6", i, "%v is good with %d clusters behind", trial.drawnVersion, behind)
	}
	for _, a := range arrivals {
		if !p.isRelease(a, trial) || a.began >= i || trial.policy.Check == nil { // the last wave soaks only if there is a check
			continue
		}
		if !p.hasPassed(a, trial.policy, i) && !p.isExcused(a, trial.policy, i) {
			p.breaks("R6", i, "%v is good without its soak or check in %s", trial.drawnVersion, a.site)
		}
	}
}

// judgeRollback checks that a rollback waits for no soak or approval, and leaves the good units alone.
func (p *player) judgeRollback(i int) {
	f := p.frames[i]
	if f.pinnedTo == 0 || f.restored || f.good != f.update {
		return
	}
	if s := f.d.RolloutStatus; s.Generation == f.d.Generation && (s.Reason == model.RolloutSoaking || s.Reason.NeedsApproval()) {
		p.breaks("R2", i, "a rollback waits for a soak or an approval")
	}
	for name, now := range f.sites {
		before := p.frames[i-1].sites[name]
		if before.has == f.good.drawnVersion && now.units != before.units && p.wasLeftAlone(name, i) {
			p.breaks("R2", i, "the rollback has changed %s, which had the good version", name)
		}
	}
}

// wasLeftAlone reports whether only the rollback of frame i can explain a change of a site's units. Since they
// last changed, the placement must be the same, and no other change may have begun.
func (p *player) wasLeftAlone(name string, i int) bool {
	now, last := p.frames[i], p.frames[i-1].sites[name]
	isOlder := false
	for j := i; j > 0 && (j == i || p.frames[j].sites[name].units == last.units); j-- {
		f, s := p.frames[j], p.frames[j-1].sites[name]
		isOlder = isOlder || f.pinnedTo != now.pinnedTo
		samePlaces := p.everywhere && f.d.Placement != nil || fmt.Sprint(f.d.PlacedOn) == fmt.Sprint(now.d.PlacedOn)
		hasBegun := isOlder && s.units == last.units && s.recorded != f.sites[name].recorded
		if disturbed := s.losses != now.sites[name].losses || !f.sites[name].selected; disturbed || hasBegun || !samePlaces {
			return false
		}
	}
	return isOlder
}

// judgeDelays checks how long a site stays empty, or keeps a rejected version. A return goes in waves, so its
// time starts again with each change in the fleet.
func (p *player) judgeDelays(name string) {
	var empty, rejected time.Duration
	for i := 1; i < len(p.frames); i++ {
		f, s := p.frames[i], p.frames[i].sites[name]
		empty, rejected = empty+frameTime, rejected+frameTime
		lacksGood := s.units == "" || f.rejected[s.has]
		isFree := f.good != nil && !s.offline && lacksGood && !saysHeld(f.d, name)
		if !isFree || !s.selected || s.units != "" {
			empty = 0
		}
		isStill := maps.EqualFunc(f.sites, p.frames[i-1].sites, func(a, b drawnSite) bool { return a.units == b.units })
		if isDue := isFree && !f.paused && f.rejected[s.has]; !isDue || !isStill {
			rejected = 0
		}
		if empty > drawnPatience {
			p.breaks("R3", i, "%s has had no unit for %v", name, drawnPatience)
		}
		if rejected > drawnPatience {
			p.breaks("R4", i, "%s has kept the rejected %v for %v", name, s.has, drawnPatience)
		}
	}
}
