package client

import (
	"net/url"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// ActionRestart is the action that replaces the pod of a deployment's data grid.
const ActionRestart = "restart"

// ActionRestartFunctions is the action that replaces the pods of a deployment's functions.
const ActionRestartFunctions = "restart-functions"

// LogParameters returns the query parameters of a request for logs.
func LogParameters(q model.LogQuery) url.Values {
	values := withoutEmptyValues(url.Values{"cluster": {q.Cluster}, "after": {q.After}})
	for name, on := range map[string]bool{"data_grid": q.DataGrid, "previous": q.Previous} {
		if on {
			values.Set(name, "true")
		}
	}
	if q.Tail != 0 {
		values.Set("tail", strconv.Itoa(q.Tail))
	}
	return values
}
