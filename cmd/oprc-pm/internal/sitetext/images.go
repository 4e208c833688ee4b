package sitetext

import (
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Restart says why the restart of a unit's data grid is known to be due, or returns "".
func Restart(u model.UnitStatus, site model.SiteImages) string {
	switch images := u.Images; {
	case u.Volume == nil || images.DataGrid == "":
		return ""
	case images.Failure != "":
		return "failed with " + images.Next + ": " + images.Failure
	case images.Next != "":
		return "due: " + images.Next
	case site.Guard != "" && site.Guard != images.Guard && u.Disk.Reason != model.ReasonGuardDropped:
		return "due: " + site.Guard
	}
	return ""
}

// Images lists the images of a cluster's data grids.
func Images(site model.SiteImages, units []model.UnitStatus) cli.Table {
	t := cli.Table{Header: []string{"DEPLOYMENT", "DATA GRID", "GUARD", "RESTART"}}
	for _, u := range units {
		if u.Images.DataGrid != "" {
			t.Rows = append(t.Rows, []string{u.DeploymentKey, u.Images.DataGrid, u.Images.Guard, Restart(u, site)})
		}
	}
	return t
}
