package chain

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/sim"
)

// In these stories, the trouble of a site must neither harm the others, nor bring a bad release to that site.

func (w *world) setPassing(faults sim.Faults, sites ...*site) {
	for _, s := range sites {
		s.passing = faults
	}
	w.setFaults()
}

func (s *site) lacksImage() bool { return len(s.passing.Images) > 0 }

// crashBriefly leaves the site open, so the judge holds it to its window and its backup.
func (p people) crashBriefly() {
	p.releaseToAll()
	p.interrupt(offline, day)
	s := p.anySite()
	if p.shops[s].runs.standing != complete {
		return // any release may be the fix for a version that has yet to pass
	}
	s.ailment = ailment{crashes, till}
	p.apply(p.spoil(p.commit(till)))
	p.notef("till crashes at %s", s.name)
	var faults sim.Faults
	s.ailment.addTo(&faults)
	p.setPassing(faults, s)
	p.deleteAiling(s, "/api/v1", "pods")
	p.lookAtAllUnits()
	p.setPassing(sim.Faults{}, s)
	p.lookAtAllUnits()
}

// lookAtAllUnits stands in for a watch.
func (w *world) lookAtAllUnits() {
	w.pollsEachTick = true
	w.elect()
	w.pass(4 * tick)
	w.pollsEachTick = false
	w.elect()
}

func (p people) failEverywhere() {
	p.releaseToAll()
	p.interrupt(offline, day)
	p.pass(noticeTime)
	p.notef("the payment service is down")
	p.lacksJudge = true
	p.setPassing(sim.Faults{Units: []sim.UnitFault{{MethodsThrow: "the payment service does not answer"}}}, p.sites...)
	p.spoil(p.merge())
	p.hurry()
	p.setPassing(sim.Faults{}, p.sites...)
	p.lacksJudge = false
}

// failToPull lets the registry answer again at noon, when no site may change.
func (p people) failToPull(sites ...*site) {
	v := p.commit(p.members...)
	image := p.anyMember().image(v.number)
	for _, s := range sites {
		p.notef("%s can't pull %s", s.name, image)
	}
	p.setPassing(sim.Faults{Images: []sim.ImageFault{{Image: image, WaitingReason: "ImagePullBackOff"}}}, sites...)
	p.apply(v)
	p.night()
	p.openAllTonight()
	p.night()
	p.night()
	p.pass(untilHour(12))
	p.setPassing(sim.Faults{}, sites...)
}

// breakPharmacy has a group of its own, because all other members run at every site.
func (p people) breakPharmacy() {
	shop, pharmacy := p.anySite(), p.anySite()
	for shop == pharmacy {
		shop = p.anySite()
	}
	apply := func(number int) {
		p.notef("APPLY version %d of the pharmacy in %s", number, pharmacy.name)
		p.done(p.api.Apply(p.Context(), fmt.Appendf(nil, `name: pharmacy
functions:
  - {key: desk, provision_config: {container_image: 'desk:%[1]d'}}
  - {key: drugs, provision_config: {container_image: 'drugs:%[1]d'}}
classes:
  - {key: Desk, function_bindings: [{name: ping, function_key: desk, stateless: true}]}
  - {key: Drugs, function_bindings: [{name: ping, function_key: drugs, stateless: true}]}
deployments:
  - {key: desk, class_key: Desk, target_envs: [%[2]s, %[3]s], %[4]s}
  - {key: drugs, class_key: Drugs, target_envs: [%[3]s], %[4]s}
`, number, shop.name, pharmacy.name, "placement: {everywhere: true}, rollout: {group: pharmacy, wave: 1, check: {method: ping}, on_failure: rollback}")))
		p.pass(time.Hour)
	}
	apply(1)
	p.setPassing(sim.Faults{Units: []sim.UnitFault{{Image: "desk:*", MethodsThrow: "the printer is off"}, {Image: "drugs:2", MethodsThrow: "a bug"}}}, pharmacy)
	apply(2)
	p.night()
	p.night()
	if answer, err := pharmacy.Gateway().Invoke("pharmacy.Drugs", salesObject, "ping"); err != nil || answer.Image != "drugs:1" {
		p.failf("R15: %s answers %+v (%v), although no judge has passed with drugs:2", pharmacy.name, answer, err)
	}
	p.setPassing(sim.Faults{}, pharmacy)
	p.done(p.api.Packages.Delete(p.Context(), "pharmacy", client.Cascade()))
}
