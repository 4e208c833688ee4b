package httpapi

import (
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// These are the query parameters with which a caller might try to limit the scope of a write, grouped by what they
// would limit it to.
var (
	toClusters = []string{"cluster", "site", "env", "environment", "targetcluster", "targetenv", "selector", "labelselector", "label", "unit"}
	toRevision = slices.Concat(toClusters, []string{"revision"})
	toFunction = slices.Concat(toClusters, []string{"function"})
	toObjects  = slices.Concat(toClusters, []string{"backup", "object", "id", "prefix", "collection", "partition"})
	toNode     = []string{"node"}
	toProject  = []string{"project"}
)

// narrowings lists, by route name, the writes that must refuse such a parameter unless they support it. If they ignored
// the parameter, they would act on more than the caller means, or on something else. Other writes only warn about such
// a parameter, because their path or their body already names all that they act on, and because programs may send the
// same parameters with each request.
var narrowings = map[string]web.FilterParameters{
	"deletePackage":       {Plausible: slices.Concat(toClusters, []string{"deployment"})},
	"deleteDeployment":    {Plausible: toClusters, Supported: []string{"cluster", "env"}},
	"rollbackDeployment":  {Plausible: toRevision},
	"pauseDeployment":     {Plausible: toClusters},
	"resumeDeployment":    {Plausible: toRevision},
	"liftWindows":         {Plausible: toRevision},
	"loseObjects":         {Plausible: toObjects},
	"restartDeployment":   {Plausible: toFunction, Supported: []string{"cluster"}},
	"prepareRestart":      {Plausible: toFunction, Supported: []string{"cluster"}},
	"restartFunctions":    {Plausible: toFunction, Supported: []string{"cluster"}},
	"invoke":              {Plausible: toObjects, Supported: []string{"cluster", "object", "partition"}},
	"exportObjects":       {Plausible: toObjects, Supported: []string{"cluster", "prefix"}},
	"importObjects":       {Plausible: toObjects, Supported: []string{"cluster"}},
	"setEntry":            {Plausible: toObjects, Supported: []string{"cluster", "id", "collection", "partition"}},
	"backUpObjects":       {Plausible: toObjects, Supported: []string{"cluster"}},
	"exportObjectBackup":  {Plausible: toObjects, Supported: []string{"cluster"}},
	"dismissLoss":         {Plausible: toObjects, Supported: []string{"cluster"}},
	"restoreObjects":      {Plausible: toObjects, Supported: []string{"cluster", "backup"}},
	"cancelObjectRestore": {Plausible: toClusters, Supported: []string{"cluster"}},
	"publishObjects":      {Plausible: toObjects, Supported: []string{"selector"}},
	"undoPublication":     {Plausible: slices.Concat(toObjects, []string{"version", "revision"}), Supported: []string{"selector"}},
	"removePublication":   {Plausible: toObjects},
	"drainCluster":        {Plausible: []string{"deployment", "unit", "node"}},
	"createGrant":         {Plausible: toProject},
	"createToken":         {Plausible: toProject},
	"leaveControlPlane":   {Plausible: toNode},
	"transferLeader":      {Plausible: toNode},
	"compactNode":         {Plausible: toNode},
	"setLogLevel":         {Plausible: toNode},
	"pruneModules":        {Plausible: toNode},
}
