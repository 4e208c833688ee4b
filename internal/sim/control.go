package sim

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// addControl adds the routes with which a user or a test controls the simulator. They are outside
// the CRM contract, so faults and authentication do not apply.
//
//	GET    /sim/calls?since=&unit=   the journal
//	GET    /sim/counts               total calls, by name
//	GET    /sim/units                its units
//	POST   /sim/units                adds a unit behind the control plane's back
//	DELETE /sim/units/{id}           loses a unit
//	GET    /sim/faults    PUT        its faults
//	PUT    /sim/schedule             a sequence of faults: [{"for":"5s","faults":{…}}, …]
//	GET    /sim/vitals    PATCH      what it reports about itself; omitted fields are kept
//	GET    /sim/term      PUT        the highest term it has seen: {"term":7}
func addControl(mux *http.ServeMux) {
	control := func(pattern string, handle func(s *Sim, r *http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			body, err := handle(simOf(r), r)
			if err != nil {
				refuse(w, asRefusal(err))
				return
			}
			writeJSON(w, http.StatusOK, body)
		})
	}
	control("GET /sim/calls", controlCalls)
	control("GET /sim/counts", func(s *Sim, _ *http.Request) (any, error) { return s.Counts(), nil })
	control("GET /sim/units", func(s *Sim, _ *http.Request) (any, error) { return s.Units(), nil })
	control("POST /sim/units", controlInject)
	control("DELETE /sim/units/{id}", controlLose)
	control("GET /sim/faults", func(s *Sim, _ *http.Request) (any, error) { return s.Faults(), nil })
	control("PUT /sim/faults", controlFaults)
	control("PUT /sim/schedule", controlSchedule)
	control("GET /sim/vitals", func(s *Sim, _ *http.Request) (any, error) { return s.Vitals(), nil })
	control("PATCH /sim/vitals", controlVitals)
	control("GET /sim/term", func(s *Sim, _ *http.Request) (any, error) { return termBody{s.Term()}, nil })
	control("PUT /sim/term", controlTerm)
}

// ControlHandler serves only the routes below /sim/. If it is served on a port of its own, no injected fault affects
// it, not even Faults.Refuse, which closes the simulator's other ports.
func (s *Sim) ControlHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/sim/") {
			refuse(w, noRoute())
			return
		}
		s.ServeHTTP(w, r)
	})
}

type termBody struct {
	Term uint64 `json:"term"`
}

func controlCalls(s *Sim, r *http.Request) (any, error) {
	since, err := queryNumber(r.URL.Query(), "since")
	if err != nil {
		return nil, err
	}
	calls := s.Calls(uint64(since))
	if unit := r.URL.Query().Get("unit"); unit != "" {
		kept := calls[:0]
		for _, call := range calls {
			if call.Unit == unit {
				kept = append(kept, call)
			}
		}
		calls = kept
	}
	return calls, nil
}

func controlInject(s *Sim, r *http.Request) (any, error) {
	var unit model.DeploymentUnit
	if err := decodeBody(r, &unit); err != nil {
		return nil, err
	}
	return unit, s.InjectUnit(unit)
}

func controlLose(s *Sim, r *http.Request) (any, error) {
	lost, err := s.LoseUnit(r.PathValue("id"))
	if err == nil && !lost {
		err = unknownUnit()
	}
	return map[string]string{"id": r.PathValue("id"), "status": "lost"}, err
}

func controlFaults(s *Sim, r *http.Request) (any, error) {
	var faults Faults
	if err := decodeBody(r, &faults); err != nil {
		return nil, err
	}
	if err := faults.Validate(); err != nil {
		return nil, invalid(err)
	}
	s.setSteps([]FaultStep{{Faults: faults}})
	return faults, nil
}

func controlSchedule(s *Sim, r *http.Request) (any, error) {
	var steps []FaultStep
	if err := decodeBody(r, &steps); err != nil {
		return nil, err
	}
	if err := validateSteps(steps); err != nil {
		return nil, invalid(err)
	}
	s.setSteps(steps)
	return steps, nil
}

func controlVitals(s *Sim, r *http.Request) (any, error) {
	vitals := s.Vitals()
	if err := decodeBody(r, &vitals); err != nil {
		return nil, err
	}
	if err := vitals.Validate(); err != nil {
		return nil, invalid(err)
	}
	s.SetVitals(vitals)
	return vitals, nil
}

func controlTerm(s *Sim, r *http.Request) (any, error) {
	var body termBody
	if err := decodeBody(r, &body); err != nil {
		return nil, err
	}
	return body, s.SetTerm(body.Term)
}

func decodeBody(r *http.Request, into any) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return bodyRefusal(err)
	}
	decoder := json.NewDecoder(strings.NewReader(string(body)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return &refusal{http.StatusBadRequest, "invalid", "the body is malformed: " + err.Error()}
	}
	return nil
}

func invalid(err error) error {
	return &refusal{http.StatusBadRequest, "invalid", err.Error()}
}
