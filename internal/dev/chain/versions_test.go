package chain

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/backup"
)

// Fault: Two pipelines release a package and its dependency to dev and to production. They store versions, reuse their
// names, overwrite the latest, promote, pin and undo, in a drawn order. Some versions fail their check. Sites go offline,
// leaders are killed, and older backups of the state are restored.
// Expected: V1 to V4 of versionjudge_test.go hold.
//
// make faults draws more histories: one for each ten of OPRC_CHAIN_DAYS.
func TestDrawnVersions(t *testing.T) {
	t.Parallel()
	histories, first := max(setting(t, "OPRC_CHAIN_DAYS", 0)/10, 3), setting(t, "OPRC_CHAIN_SEED", 1)
	if first == 0 {
		first = 1 + rand.Uint64N(1e9)
	}
	new(fasthttp.ResponseHeader).Header() // see playYear
	var total versionCounts
	for seed := first; seed < first+histories && !t.Failed(); seed++ {
		synctest.Test(t, func(t *testing.T) {
			p := pipelines{newVersionJudge(newWorld(t, seed), &total)}
			p.begin()
			for range 2 {
				for range 25 {
					p.step()
				}
				p.settle()
			}
		})
	}
	t.Logf("%d histories from seed %d: %+v", histories, first, total)
	if !t.Failed() && min(total.gated, total.rollbacks, total.restores, total.converged) == 0 {
		t.Error("the judge saw no site that waited, no rollback, no restore or no end, so the run proves nothing")
	}
}

// pipelines give the commands, and tell the judge of each one that succeeds.
type pipelines struct{ *versionJudge }

func (p pipelines) begin() {
	p.probeInterval = 6 * tick
	p.elect()
	for i, stage := range []string{dev, production, production, production} {
		p.addSite(fmt.Sprint(stage, "-", i), "always")
		cluster, err := p.api.Clusters.Get(p.Context(), p.sites[i].name)
		p.must(err)
		cluster.Labels = map[string]string{"env": stage}
		p.done(p.api.Clusters.Put(p.Context(), cluster))
	}
	p.pass(10 * tick)
	for _, pkg := range []string{codec, thumbs} {
		r := p.newRelease(pkg, 1)
		p.applyAs(r, dev, production)
		p.pass(20 * tick)
	}
}

// step gives one drawn command, or lets one drawn fault happen.
func (p pipelines) step() {
	pkg, stage := pick(p, codec, thumbs, thumbs), pick(p, dev, production, production)
	if p.random.IntN(6) == 0 {
		p.mishaps.diesAfter.Store(1 + p.random.Int32N(3))
	}
	switch p.random.IntN(16) {
	case 0, 1, 2:
		p.release(pkg, stage)
	case 3, 4:
		p.upgradeBoth(stage)
	case 5, 6:
		p.promote(pkg, production, model.Promotion{From: []string{groupOf(pkg, dev)}})
	case 7:
		p.promote(pkg, stage, model.Promotion{Version: new(p.anyRelease(pkg).name())})
	case 8:
		p.undo(pkg, stage)
	case 9:
		p.reuse(pkg, stage)
	case 10:
		p.overwriteLatest(pkg, stage)
	case 11, 12:
		s := pick(p, p.sites...)
		p.setState(s, map[state]state{open: offline, offline: open}[s.state])
	case 13:
		p.elect()
	default:
		p.saveOrRestore()
	}
	p.pass(pick(p, 0, tick, 3*tick, 10*tick, 45*tick))
}

func pick[T any](p pipelines, choices ...T) T { return choices[p.random.IntN(len(choices))] }

func (p pipelines) anyRelease(pkg string) *release {
	return pick(p, slices.DeleteFunc(slices.Clone(p.stored), func(r *release) bool { return r.pkg != pkg })...)
}

// release stores a new version, which sometimes fails its check.
func (p pipelines) release(pkg, stage string) {
	r := p.newRelease(pkg, p.pins[groupOf(pkg, stage)].major)
	if r.throws = p.random.IntN(4) == 0; r.throws {
		p.throwing = append(p.throwing, sim.UnitFault{Image: r.image(classesOf[pkg][0]), MethodsThrow: "a bug"})
		p.setFaults()
	}
	p.applyAs(r, stage)
}

// upgradeBoth makes an incompatible change as the manual says: the dependent is released first, and waits.
func (p pipelines) upgradeBoth(stage string) {
	major := p.pins[groupOf(codec, stage)].major + 1
	p.applyAs(p.newRelease(thumbs, major), stage)
	p.pass(pick(p, 0, 10*tick))
	p.applyAs(p.newRelease(codec, major), stage)
}

// overrides sometimes allows the mistakes that people can allow.
func (p pipelines) overrides() client.Option {
	reasons := []string{"untested:none"}
	for i := 0; i < len(allKeys) && p.random.IntN(8) > 0; i++ {
		reasons = append(reasons, "constraint:"+allKeys[i], "rolled-back:"+allKeys[i])
	}
	return client.Allow(reasons...)
}

// succeeded reports whether a command was carried out. It may be refused only because of the state that it has met.
func (p pipelines) succeeded(err error) bool {
	if err != nil && model.CodeOf(err) != model.CodeConflict {
		p.failf("%v", err)
	}
	if err != nil {
		p.notef("  refused: %v", err)
	}
	return err == nil
}

func (p pipelines) applyAs(r *release, stages ...string) {
	p.notef("APPLY %v to %v", r, stages)
	_, err := p.api.Apply(p.Context(), r.manifest(stages...), client.AsVersion(r.name()), p.overrides())
	if p.succeeded(err) {
		p.stored = append(p.stored, r)
		for _, stage := range stages {
			p.pinned(groupOf(r.pkg, stage), r)
		}
	}
}

func (p pipelines) promote(pkg, stage string, asked model.Promotion) {
	asked.To = []string{groupOf(pkg, stage)}
	p.notef("PROMOTE %s from %v to %s", pkg, asked.From, stage)
	result, err := p.api.Packages.Promote(p.Context(), pkg, asked, p.overrides())
	if !p.succeeded(err) {
		return
	}
	r := p.named(pkg, result.Version)
	if asked.Version == nil && (r.throws || r != p.pins[groupOf(pkg, dev)]) {
		p.failf("V2: %v was promoted, although it has not passed in dev", r)
	}
	p.pinned(groupOf(pkg, stage), r)
}

func (p pipelines) undo(pkg, stage string) {
	p.notef("UNDO %s in %s", pkg, stage)
	if _, err := p.api.Deployments.Rollback(p.Context(), keyOf(pick(p, classesOf[pkg]...), stage), 0); p.succeeded(err) {
		p.rolledBack(pkg, stage)
	}
}

// reuse tries to store other content under the name of a version.
func (p pipelines) reuse(pkg, stage string) {
	old := p.anyRelease(pkg)
	p.notef("REUSE the name of %v", old)
	_, err := p.api.Apply(p.Context(), p.newRelease(pkg, old.major).manifest(stage), client.AsVersion(old.name()), client.Force(), p.overrides())
	if model.ReasonOf(err) != model.ReasonVersionExists {
		p.failf("V1: got %v for other content under the name of %v", err, old)
	}
}

// overwriteLatest does what the platform's clients do: it puts new content under an old name, with deployments that
// state no pin.
func (p pipelines) overwriteLatest(pkg, stage string) {
	old := p.pins[groupOf(pkg, stage)]
	p.notef("PUT other content as the latest %v", old)
	text := append(p.newRelease(pkg, old.major).manifest(stage), "version: "+old.name()...)
	var reasons []string
	for _, key := range allKeys {
		reasons = append(reasons, "pinned:"+key, "constraint:"+key)
	}
	_, err := p.api.Apply(p.Context(), text, client.Allow(reasons...))
	p.succeeded(err)
}

func (p pipelines) saveOrRestore() {
	if p.saved == nil {
		p.notef("SAVE")
		var state bytes.Buffer
		p.done(backup.Save(p.Context(), p.store, &state, backup.SaveOptions{At: time.Now(), Dir: p.spoolDir}))
		p.saved = &savedState{state.Bytes(), slices.Clone(p.stored), maps.Clone(p.pins)}
		return
	}
	p.notef("RESTORE")
	_, _, err := backup.Restore(p.Context(), p.store, bytes.NewReader(p.saved.backup), backup.RestoreOptions{Force: true})
	p.must(err)
	p.stored, p.pins, p.saved, p.restoredAt = p.saved.stored, p.saved.pins, nil, time.Now()
	p.restores++
	p.elect() // as a node starts its loops again
}

// settle ends all faults, and waits until each stage whose pins fit has converged.
func (p pipelines) settle() {
	p.notef("== the faults end")
	p.mishaps.diesAfter.Store(0)
	for _, s := range p.sites {
		p.setState(s, open)
	}
	p.pass(30 * tick)
	for _, key := range allKeys { // after a restore, the leader changes no site until somebody says so
		d, err := p.api.Deployments.Get(p.Context(), key)
		if p.must(err); d.RolloutStatus.Reason == model.RolloutClustersDiffer {
			p.notef("RESUME %s", key)
			p.done(p.api.Deployments.Resume(p.Context(), key))
		}
	}
	p.pass(2 * rolloutTime)
	p.judgeConvergence()
}
