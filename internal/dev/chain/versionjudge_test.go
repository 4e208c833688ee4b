package chain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The judge of TestDrawnVersions holds the control plane to four rules:
//
//   - V1: The content of a version never changes.
//   - V2: A pinned deployment runs only its pin, or what a rollback gave it.
//   - V3: No site starts thumbs beside a codec that does not fit, except by a rollback or a repair.
//   - V4: If the faults end and the pins work and fit each other, all sites come to run them.

const codec, thumbs, dev, production = "codec", "thumbs", "dev", "production"

var (
	// classesOf lists the classes of each package. The deployments of one package in one stage are a group.
	classesOf = map[string][]string{codec: {"Codec"}, thumbs: {"Resize", "Crop"}}
	allKeys   = []string{"codec-dev", "codec-production", "resize-dev", "resize-production", "crop-dev", "crop-production"}
)

func keyOf(class, stage string) string { return strings.ToLower(class) + "-" + stage }
func groupOf(pkg, stage string) string { return pkg + "-in-" + stage }
func (s *site) stage() string          { return s.name[:strings.Index(s.name, "-")] }

// release is some content of a package. Its number is unique, and is the tag of its images. thumbs needs a codec with
// its own major version.
type release struct {
	pkg           string
	major, number int
	throws        bool
}

func (r *release) name() string { return fmt.Sprintf("%d.%d.0", r.major, r.number) }
func (r *release) image(class string) string {
	return fmt.Sprint(strings.ToLower(class), ":", r.number)
}
func (r *release) String() string { return r.pkg + "@" + r.name() }

// manifest returns the package with its deployments in some stages. None of them states a pin.
func (r *release) manifest(stages ...string) []byte {
	var functions, classes, deployments, dependencies string
	for _, class := range classesOf[r.pkg] {
		functions += fmt.Sprintf("\n  - {key: %s, provision_config: {container_image: '%s'}}", class, r.image(class))
		classes += fmt.Sprintf("\n  - {key: %s, function_bindings: [{name: ping, function_key: %[1]s, stateless: true}]}", class)
		for _, stage := range stages {
			deployments += fmt.Sprintf(`
  - key: %s
    class_key: %s
    placement: {everywhere: true, selector: {env: %s}}
    rollout: {group: %s, wave: %d, check: {method: ping}, on_failure: rollback}`, keyOf(class, stage), class, stage, groupOf(r.pkg, stage), 1+r.number%2)
		}
	}
	if r.pkg == thumbs {
		dependencies = fmt.Sprintf("codec@^%d", r.major)
	}
	return fmt.Appendf(nil, "name: %s\ndependencies: [%s]\nfunctions:%s\nclasses:%s\ndeployments:%s\n", r.pkg, dependencies, functions, classes, deployments)
}

// versionCounts show that a run has met what the rules are about.
type versionCounts struct{ changes, gated, rollbacks, restores, converged int }

// savedState is a backup of the state, with what the judge knew when it was taken.
type savedState struct {
	backup []byte
	stored []*release
	pins   map[string]*release
}

type versionJudge struct {
	*world
	*versionCounts
	// all holds each release by its number, and stored those that are versions.
	all, stored []*release
	// pins holds the pin of each group, and hadPins all that it has ever had.
	pins    map[string]*release
	hadPins map[string][]*release
	// returnsTo holds the pin that the last rollback gave a group.
	returnsTo  map[string]*release
	saved      *savedState
	restoredAt time.Time
	// holds has the release of the newest unit of each class at each site, and hasHeld all that it has had.
	holds   map[place]*release
	hasHeld map[place][]*release
	// codecs has the codec that answered at each site at the last look.
	codecs map[*site]*release
	index  uint64
}

type place struct {
	*site
	class string
}

func newVersionJudge(w *world, counts *versionCounts) *versionJudge {
	j := &versionJudge{
		world: w, versionCounts: counts, pins: map[string]*release{}, hadPins: map[string][]*release{}, returnsTo: map[string]*release{},
		holds: map[place]*release{}, hasHeld: map[place][]*release{}, codecs: map[*site]*release{},
	}
	w.watchers = append(w.watchers, j.watch)
	return j
}

func (j *versionJudge) newRelease(pkg string, major int) *release {
	j.all = append(j.all, &release{pkg: pkg, major: major, number: len(j.all)})
	return j.all[len(j.all)-1]
}

func (j *versionJudge) named(pkg, version string) *release {
	at := slices.IndexFunc(j.stored, func(r *release) bool { return r.pkg == pkg && r.name() == version })
	if at < 0 {
		j.failf("V2: nobody has stored %s@%s", pkg, version)
	}
	return j.stored[at]
}

func (j *versionJudge) pinned(group string, r *release) {
	j.notef("  %s is pinned to %v", group, r)
	j.pins[group], j.hadPins[group] = r, append(j.hadPins[group], r)
}

func (j *versionJudge) deployment(class, stage string) model.Deployment {
	d, err := j.api.Deployments.Get(j.Context(), keyOf(class, stage))
	j.must(err)
	return d
}

// rolledBack reads the pin that a rollback has given a group. It must be an earlier pin of that group.
func (j *versionJudge) rolledBack(pkg, stage string) {
	group, r := groupOf(pkg, stage), j.named(pkg, j.deployment(classesOf[pkg][0], stage).PackageVersion)
	if !slices.Contains(j.hadPins[group], r) || r.throws {
		j.failf("V2: a rollback gave %s %v, which was never good there", group, r)
	}
	j.pinned(group, r)
	j.returnsTo[group] = r
	j.rollbacks++
}

func (j *versionJudge) watch() {
	if index := j.store.Status().AppliedIndex; index != j.index {
		j.index = index
		j.judgePins()
	}
	for _, s := range j.sites {
		before := j.codecs[s]
		j.codecs[s] = j.answering(s, codec, "Codec")
		for pkg, classes := range classesOf {
			for _, class := range classes {
				j.look(place{s, class}, pkg, before)
			}
		}
	}
}

// judgePins checks that only a command or a rollback changes a pin, and that the pinned versions have their content.
func (j *versionJudge) judgePins() {
	for _, pkg := range []string{codec, thumbs} {
		for _, stage := range []string{dev, production} {
			group := groupOf(pkg, stage)
			for i := 0; j.pins[group] != nil && i < len(classesOf[pkg]); i++ {
				d := j.deployment(classesOf[pkg][i], stage)
				if d.PackageVersion != j.pins[group].name() && d.PinnedTo() != 0 {
					j.notef("  %s is rolled back: %s", group, d.RolloutStatus.Text())
					j.rolledBack(pkg, stage)
				}
				if d.PackageVersion != j.pins[group].name() {
					j.failf("V2: %s has the pin %q, and not %v", d.Key, d.PackageVersion, j.pins[group])
				}
				j.judgeContent(j.pins[group])
			}
		}
	}
}

func (j *versionJudge) judgeContent(r *release) {
	stored, err := j.api.Packages.Version(j.Context(), r.pkg, r.name())
	j.must(err)
	for _, f := range stored.Functions {
		if image := *f.ProvisionConfig.ContainerImage; image != r.image(f.Key) {
			j.failf("V1: %v has the image %s", r, image)
		}
	}
}

// answering returns the release that answers calls of a class at a site, or nil.
func (j *versionJudge) answering(s *site, pkg, class string) *release {
	answer, err := s.Gateway().Invoke(pkg+"."+class, "", "ping")
	if err != nil {
		return nil
	}
	return j.all[numberOf(answer.Image)]
}

// newest returns the release of the unit of a class that a site's CRM has accepted last, or nil.
func (j *versionJudge) newest(at place) (r *release) {
	var acceptedAt time.Time
	for _, held := range at.Units() {
		if held.Unit.ClassKey == at.class && held.AcceptedAt.After(acceptedAt) {
			r, acceptedAt = j.all[numberOf(model.ImagesOf(held.Unit.Functions)[0])], held.AcceptedAt
		}
	}
	return r
}

// look judges a unit that a site has got since the last look. codecBefore is the codec that answered then.
func (j *versionJudge) look(at place, pkg string, codecBefore *release) {
	r, group := j.newest(at), groupOf(pkg, at.stage())
	if pin := j.pins[group]; pkg == thumbs && r != pin && codecBefore != nil && pin != nil && codecBefore.major != pin.major {
		j.gated++
	}
	if r == nil || r == j.holds[at] {
		return
	}
	j.notef("  %s gets %s of %v beside %v", at.name, at.class, r, codecBefore)
	j.changes++
	if !slices.Contains(j.hadPins[group], r) {
		j.failf("V2: %s runs %v, to which %s was never pinned", at.name, r, group)
	}
	fits := func(c *release) bool { return c != nil && c.major == r.major }
	isRepair := !j.restoredAt.IsZero() && slices.Contains(j.hasHeld[at], r)
	isExcused := j.returnsTo[group] == r || isRepair
	if pkg == thumbs && !isExcused && !fits(codecBefore) && !fits(j.codecs[at.site]) {
		j.failf("V3: %s starts %v beside %v", at.name, r, j.codecs[at.site])
	}
	j.holds[at], j.hasHeld[at] = r, append(j.hasHeld[at], r)
}

// judgeConvergence checks a chain in which all faults have ended long ago.
func (j *versionJudge) judgeConvergence() {
	for _, s := range j.sites {
		for pkg, classes := range classesOf {
			pin := j.pins[groupOf(pkg, s.stage())]
			if needed := j.pins[groupOf(codec, s.stage())]; pin.major != needed.major || pin.throws || needed.throws {
				continue
			}
			for _, class := range classes {
				if runs := j.answering(s, pkg, class); runs != pin {
					j.failf("V4: %s runs %v as %s, and not %v: %s", s.name, runs, class, pin, j.deployment(class, s.stage()).RolloutStatus.Text())
				}
			}
			j.converged++
		}
	}
	for _, r := range j.stored[max(0, len(j.stored)-20):] {
		j.judgeContent(r)
	}
}
