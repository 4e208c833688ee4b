package chain

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/oprc/oprc-pm/internal/sim"
)

// One site is sick at all times, for a cause of its own. R14 then shows in the other rules: a version that works is
// never rolled back (R2) and reaches all well sites (R8), and a bad one stops at its first wave of those (R4, R6).

// ailment is what one member suffers from at a sick site, whatever its version.
type ailment struct {
	kind string
	member
}

const crashes, failsCalls, isRefused = "crashes", "fails each call", "is lost and refused"

func (a ailment) addTo(faults *sim.Faults) {
	switch images := a.key() + ":*"; a.kind {
	case crashes:
		faults.Images = []sim.ImageFault{{Image: images, WaitingReason: "CrashLoopBackOff"}}
	case failsCalls:
		faults.Units = append([]sim.UnitFault{{Image: images, MethodsThrow: "its card reader is unplugged"}}, faults.Units...)
	case isRefused:
		faults.Units = append([]sim.UnitFault{{Image: images, Refuse: http.StatusBadRequest}}, faults.Units...)
	}
}

// passSicknessOn makes a site sick that runs a good version, and cures the one that was sick before.
func (p people) passSicknessOn() {
	next := p.anySite()
	if p.shops[next].runs.standing != complete {
		return // a version that has yet to pass is rightly blamed
	}
	for _, s := range p.sites {
		if s.state == sick {
			p.setState(s, open)
		}
	}
	members := p.withObjects()
	next.ailment = ailment{[]string{crashes, failsCalls, isRefused}[p.random.IntN(3)], members[p.random.IntN(len(members))]}
	p.notef("%s %s at %s", next.ailment.key(), next.ailment.kind, next.name)
	p.setState(next, sick)
	switch next.ailment.kind {
	case crashes:
		p.deleteAiling(next, "/api/v1", "pods")
	case isRefused:
		p.deleteAiling(next, "/apis/oaas.io/v1alpha1", "classruntimes")
	}
	p.sicknesses++
	p.pass(noticeTime)
}

// deleteAiling deletes the objects of one kind that belong to the ailing member, except its data grid's pod.
func (w *world) deleteAiling(s *site, root, kind string) {
	var list struct {
		Items []struct {
			Metadata struct {
				Name string `json:"name"`
			} `json:"metadata"`
		} `json:"items"`
	}
	call := func(method, path string, into any) {
		request, err := http.NewRequestWithContext(w.Context(), method, s.URL()+root+"/namespaces/"+s.name+"/"+kind+path, http.NoBody)
		w.must(err)
		response, err := w.network.Transport().RoundTrip(request)
		w.must(err)
		defer response.Body.Close()
		w.must(json.NewDecoder(response.Body).Decode(into))
	}
	call(http.MethodGet, "", &list)
	for _, item := range list.Items {
		if name := item.Metadata.Name; strings.HasPrefix(name, s.ailment.key()) && !strings.Contains(name, "odgm") {
			call(http.MethodDelete, "/"+name, new(any))
			return
		}
	}
	w.failf("%s has no %s of %s", s.name, kind, s.ailment.key())
}
