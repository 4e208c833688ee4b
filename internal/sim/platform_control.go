package sim

import (
	"io"
	"net/http"

	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// addPlatformControl adds the routes with which a user or a test accesses a platform's objects
// through the cluster's gateway, and checks what was lost.
//
//	GET    /sim/objects/{class}                      the ids of the objects
//	PUT    /sim/objects/{class}/{id}                 writes an object; the body is its entry "data"
//	PATCH  /sim/objects/{class}/{id}                 the same, but only if it exists
//	GET    /sim/objects/{class}/{id}  DELETE
//	POST   /sim/objects/{class}/{id}/invoke/{name}   calls a function; returns the image that responded
//	GET    /sim/losses                               losses by class, and the data grids that stopped
//	POST   /sim/gateway/restart                      makes the gateway forget the data grids that it found
//	POST   /sim/units/{id}/crash                     restarts the container of the data grid
//	POST   /sim/units/{id}/evict                     evicts the pod of the data grid, which stays as Failed
func addPlatformControl(mux *http.ServeMux) {
	control := func(pattern string, handle func(s *Sim, r *http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			simOf(r).download(r.Context())
			body, err := handle(simOf(r), r)
			if err != nil {
				refuse(w, asRefusal(platformRefusal(err)))
				return
			}
			writeJSON(w, http.StatusOK, body)
		})
	}
	control("GET /sim/objects/{class}", func(s *Sim, r *http.Request) (any, error) { return s.Gateway().List(r.PathValue("class")) })
	control("GET /sim/objects/{class}/{id}", func(s *Sim, r *http.Request) (any, error) {
		data, err := s.Gateway().Get(r.PathValue("class"), r.PathValue("id"))
		return objectBody{r.PathValue("id"), string(data)}, err
	})
	control("PUT /sim/objects/{class}/{id}", writeObject(Gateway.Put))
	control("PATCH /sim/objects/{class}/{id}", writeObject(Gateway.Update))
	control("DELETE /sim/objects/{class}/{id}", func(s *Sim, r *http.Request) (any, error) {
		return objectBody{ID: r.PathValue("id")}, s.Gateway().Delete(r.PathValue("class"), r.PathValue("id"))
	})
	control("POST /sim/objects/{class}/{id}/invoke/{name}", func(s *Sim, r *http.Request) (any, error) {
		return s.Gateway().Invoke(r.PathValue("class"), r.PathValue("id"), r.PathValue("name"))
	})
	control("GET /sim/losses", func(s *Sim, _ *http.Request) (any, error) {
		return lossesBody{s.cfg.Platform.AllLost(), s.cfg.Platform.EndedGrids()}, nil
	})
	control("POST /sim/gateway/restart", func(s *Sim, _ *http.Request) (any, error) {
		s.Gateway().Restart()
		return map[string]string{"status": "restarted"}, nil
	})
	control("POST /sim/units/{id}/crash", func(s *Sim, r *http.Request) (any, error) {
		return map[string]string{"id": r.PathValue("id"), "status": "crashed"}, s.CrashGrid(r.PathValue("id"))
	})
	control("POST /sim/units/{id}/evict", func(s *Sim, r *http.Request) (any, error) {
		return map[string]string{"id": r.PathValue("id"), "status": "evicted"}, s.EvictGrid(r.PathValue("id"))
	})
}

type objectBody struct {
	ID   string `json:"id"`
	Data string `json:"data,omitempty"`
}

type lossesBody struct {
	Classes map[string]Losses    `json:"classes"`
	Ended   []platform.EndedGrid `json:"ended"`
}

func writeObject(write func(g Gateway, class, id string, data []byte) error) func(s *Sim, r *http.Request) (any, error) {
	return func(s *Sim, r *http.Request) (any, error) {
		data, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, bodyRefusal(err)
		}
		return objectBody{ID: r.PathValue("id")}, write(s.Gateway(), r.PathValue("class"), r.PathValue("id"), data)
	}
}
