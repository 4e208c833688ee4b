package model

import "cmp"

// UnitImages are the images in the pod of a unit's data grid.
type UnitImages struct {
	DataGrid string `json:"data_grid,omitempty"`
	Guard    string `json:"guard,omitempty"`
	// Next is the image that a restart would give the data grid, if the CRM has named another one. The CRM does that
	// only when the unit changes, or when a restart is prepared.
	Next string `json:"next,omitempty"`
	// Failure is why the data grid did not start with Next, and got its former image back.
	Failure string `json:"failure,omitempty"`
}

// SiteImages are images at a site, outside its units.
type SiteImages struct {
	CRM string `json:"crm,omitempty"`
	// Guard is the image that a restart gives a guard.
	Guard string `json:"guard,omitempty"`
}

// RestartPlan says what the restart of a data grid would change.
type RestartPlan struct {
	// Due means that the data grid or its guard would get another image.
	Due bool `json:"due"`
	// Image is the image that the data grid would get. Former is set if it has another one now.
	Image  string `json:"image"`
	Former string `json:"former,omitempty"`
	// Waits says why the restart is not prepared yet, or is empty. The other fields may be empty meanwhile.
	Waits string `json:"waits,omitempty"`
}

// Images returns the images that the cluster's agent has last named.
func (h ClusterHealth) Images() SiteImages { return cmp.Or(h.Vitals, &SiteVitals{}).Images }
