package client

import (
	"net/url"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// Restart is the action that replaces the pod of a deployment's data grid.
const Restart = "restart"

// RestartFunctions is the action that replaces the pods of a deployment's functions.
const RestartFunctions = "restart-functions"

// LogParameters are the query of a request for logs.
func LogParameters(q model.LogQuery) url.Values {
	values := given(url.Values{"cluster": {q.Cluster}, "after": {q.After}})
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
