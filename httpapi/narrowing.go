package httpapi

import (
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// These are the query parameters with which a caller might try to narrow a write.
var (
	toClusters = []string{"cluster", "site", "env", "environment", "targetcluster", "targetenv", "selector", "labelselector", "label", "unit"}
	toRevision = slices.Concat(toClusters, []string{"revision"})
	toFunction = slices.Concat(toClusters, []string{"function"})
	toObjects  = slices.Concat(toClusters, []string{"backup", "object", "id", "prefix", "collection", "partition"})
	toNode     = []string{"node"}
	toProject  = []string{"project"}
)

// narrowings lists the writes that would act on more than their caller means, or on something else, if they ignored a
// parameter. Other writes only warn of it: their path or their documents say all that they act on, and programs may
// send the same parameters with each request.
var narrowings = map[string]web.Narrowing{
	"deletePackage":       {Tempting: slices.Concat(toClusters, []string{"deployment"})},
	"deleteDeployment":    {Tempting: toClusters, Offered: []string{"cluster", "env"}},
	"rollbackDeployment":  {Tempting: toRevision},
	"pauseDeployment":     {Tempting: toClusters},
	"resumeDeployment":    {Tempting: toRevision},
	"liftWindows":         {Tempting: toRevision},
	"loseObjects":         {Tempting: toObjects},
	"restartDeployment":   {Tempting: toFunction, Offered: []string{"cluster"}},
	"prepareRestart":      {Tempting: toFunction, Offered: []string{"cluster"}},
	"restartFunctions":    {Tempting: toFunction, Offered: []string{"cluster"}},
	"invoke":              {Tempting: toObjects, Offered: []string{"cluster", "object", "partition"}},
	"exportObjects":       {Tempting: toObjects, Offered: []string{"cluster", "prefix"}},
	"importObjects":       {Tempting: toObjects, Offered: []string{"cluster"}},
	"backUpObjects":       {Tempting: toObjects, Offered: []string{"cluster"}},
	"exportObjectBackup":  {Tempting: toObjects, Offered: []string{"cluster"}},
	"dismissLoss":         {Tempting: toObjects, Offered: []string{"cluster"}},
	"restoreObjects":      {Tempting: toObjects, Offered: []string{"cluster", "backup"}},
	"cancelObjectRestore": {Tempting: toClusters, Offered: []string{"cluster"}},
	"publishObjects":      {Tempting: toObjects, Offered: []string{"selector"}},
	"undoPublication":     {Tempting: slices.Concat(toObjects, []string{"version", "revision"}), Offered: []string{"selector"}},
	"removePublication":   {Tempting: toObjects},
	"drainCluster":        {Tempting: []string{"deployment", "unit", "node"}},
	"createGrant":         {Tempting: toProject},
	"createToken":         {Tempting: toProject},
	"leaveControlPlane":   {Tempting: toNode},
	"transferLeader":      {Tempting: toNode},
	"compactNode":         {Tempting: toNode},
	"setLogLevel":         {Tempting: toNode},
	"pruneModules":        {Tempting: toNode},
}
