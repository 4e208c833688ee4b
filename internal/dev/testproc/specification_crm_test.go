package testproc

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// specifiedCRM is a CRM that knows what section 6 of the specification says, and nothing that
// internal/sim adds to that: no terms, no codes in errors, no figures. A path for people tells what it
// was asked, others make it fail.
type specifiedCRM struct {
	*httptest.Server
	name string
	// admits reports whether a caller has the required credentials; nil admits everyone.
	admits func(*http.Request) bool

	mu    sync.Mutex // guards all below
	units []model.DeploymentUnit
	calls []string
	down  bool
}

// newSpecifiedCRM does not start the server, so that it can be given certificates.
func newSpecifiedCRM(t *testing.T, name string, admits func(*http.Request) bool) *specifiedCRM {
	t.Helper()
	c := &specifiedCRM{name: name, admits: admits}
	pages := http.NewServeMux()
	for path, answer := range map[string]func(r *http.Request) any{
		"GET /api/v1/health":                  c.health,
		"POST /api/v1/deployments":            c.deploy,
		"GET /api/v1/deployments/{id}":        c.status,
		"DELETE /api/v1/deployments/{id}":     c.remove,
		"GET /api/v1/deployment-records":      c.records,
		"GET /api/v1/deployment-records/{id}": c.record,
	} {
		pages.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.down {
				panic(http.ErrAbortHandler) // The caller sees a broken connection.
			}
			if call := path + "?" + r.URL.RawQuery; !slices.Contains(c.calls, call) {
				c.calls = append(c.calls, call)
			}
			said := any(map[string]string{"error": "who are you?"})
			status := http.StatusUnauthorized
			if c.admits == nil || c.admits(r) {
				if said, status = answer(r), http.StatusOK; said == nil {
					said, status = map[string]string{"error": "no such deployment"}, http.StatusNotFound
				}
			}
			reply(w, status, said)
		})
	}
	pages.HandleFunc("GET /calls", func(w http.ResponseWriter, _ *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		reply(w, http.StatusOK, c.calls)
	})
	pages.HandleFunc("GET /units", func(w http.ResponseWriter, _ *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		reply(w, http.StatusOK, c.units)
	})
	pages.HandleFunc("PUT /down/{down}", func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.down = r.PathValue("down") == "true"
		reply(w, http.StatusOK, c.down)
	})
	c.Server = httptest.NewUnstartedServer(pages)
	t.Cleanup(c.Close)
	return c
}

func reply(w http.ResponseWriter, status int, document any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(document) // The caller has gone.
}

func (c *specifiedCRM) health(*http.Request) any {
	return map[string]any{
		"cluster_name": c.name, "status": "Healthy", "crm_version": "6", "last_seen": time.Now(), "node_count": 3, "ready_nodes": 2,
	}
}

func (c *specifiedCRM) deploy(r *http.Request) any {
	var unit model.DeploymentUnit
	if json.NewDecoder(r.Body).Decode(&unit) != nil {
		return nil
	}
	c.units = append(slices.DeleteFunc(c.units, func(u model.DeploymentUnit) bool { return u.ID == unit.ID }), unit)
	return map[string]any{"id": unit.ID, "status": "accepted", "message": nil}
}

func (c *specifiedCRM) remove(r *http.Request) any {
	c.units = slices.DeleteFunc(c.units, func(u model.DeploymentUnit) bool { return u.ID == r.PathValue("id") })
	return map[string]any{}
}

func (c *specifiedCRM) find(r *http.Request) *model.DeploymentUnit {
	if i := slices.IndexFunc(c.units, func(u model.DeploymentUnit) bool { return u.ID == r.PathValue("id") }); i >= 0 {
		return &c.units[i]
	}
	return nil
}

func (c *specifiedCRM) status(r *http.Request) any {
	if unit := c.find(r); unit != nil {
		return map[string]any{"id": unit.ID, "status": "Running"}
	}
	return nil
}

func (c *specifiedCRM) record(r *http.Request) any {
	if unit := c.find(r); unit != nil {
		return recordOf(*unit)
	}
	return nil
}

func recordOf(u model.DeploymentUnit) model.DeploymentRecord {
	const then = "2026-01-02T03:04:05Z"
	kept := "Compliant"
	return model.DeploymentRecord{
		ID: u.ID, DeploymentUnitID: u.ID, PackageName: u.PackageName, ClassKey: u.ClassKey, TargetEnvironment: u.TargetEnv,
		Status:        model.DeploymentRecordStatus{Condition: "Running", Phase: "ResourceProvisioning", LastUpdated: then},
		NFRCompliance: &model.NFRCompliance{OverallStatus: "Compliant", ThroughputStatus: &kept, LastChecked: then},
		ResourceRefs:  []model.ResourceReference{{Kind: "Deployment", Name: u.ClassKey}}, CreatedAt: then, UpdatedAt: then,
	}
}

// records heeds the filters that the specification has the client send.
func (c *specifiedCRM) records(r *http.Request) any {
	found := []model.DeploymentRecord{}
	asked := r.URL.Query()
	for _, unit := range c.units {
		record, fits := recordOf(unit), true
		for name, value := range map[string]string{
			"package": record.PackageName, "class": record.ClassKey, "env": record.TargetEnvironment, "status": record.Status.Condition,
		} {
			fits = fits && (!asked.Has(name) || asked.Get(name) == value)
		}
		if fits {
			found = append(found, record)
		}
	}
	if offset, err := strconv.Atoi(asked.Get("offset")); err == nil {
		found = found[min(offset, len(found)):]
	}
	if limit, err := strconv.Atoi(asked.Get("limit")); err == nil {
		found = found[:min(limit, len(found))]
	}
	return found
}
