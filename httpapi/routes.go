package httpapi

import (
	"bytes"

	"github.com/fasthttp/router"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
)

// handler handles one request. A returned error becomes the response (see writeError).
type handler func(s *Server, rq request) error

// route is one operation of the API.
type route struct {
	method string
	path   string
	// name is the operation id of the OpenAPI description and the value of the
	// metric label route.
	name   string
	handle handler
	// resource, verb and scope decide who may call the route (internal/auth/access). The literals below
	// are unkeyed, so an operation that omits these fields does not compile.
	resource access.Resource
	verb     access.Verb
	scope    access.Scope
	traits   trait
}

// trait is a set of ways in which the middleware treats a route differently from others.
type trait uint8

const (
	// forTenants lets callers use the route if they have rights in only some projects. All other
	// routes require a role for all projects, even those that would reveal nothing.
	forTenants trait = 1 << iota
	// oneView marks a route that reads the store only once, in the view that it responds from. Its
	// callers need no separate lookup beforehand.
	oneView
	// healthCheck marks a route that is never refused because of load. It is neither traced nor
	// audited as a read.
	healthCheck
	// auditBackup marks a route that saves or restores the whole state.
	auditBackup
	// auditLogin marks a route that signs a user in or out.
	auditLogin
	// relayed marks a route whose work a CRM, the gateway, the compiler or another process does. It
	// does not count towards the latency of the last hour.
	relayed
	// takesDryRun marks a write that changes nothing with ?dry_run=true, or passes its query on.
	// All other writes refuse that parameter.
	takesDryRun
)

func (r *route) has(t trait) bool { return r.traits&t != 0 }

const (
	get  = fasthttp.MethodGet
	post = fasthttp.MethodPost
	put  = fasthttp.MethodPut
	del  = fasthttp.MethodDelete
)

// routes is the one table of operations. HEAD works wherever GET does and
// OPTIONS everywhere.
var routes = []route{
	{get, "/api/v1/packages", "listPackages", (*Server).handleListPackages, access.Packages, access.Read, access.Many, forTenants},
	{post, "/api/v1/packages", "createPackage", (*Server).handleCreatePackage, access.Packages, access.Write, access.Many, forTenants | takesDryRun},
	{get, "/api/v1/packages/{name}", "getPackage", (*Server).handleGetPackage, access.Packages, access.Read, access.One, forTenants | oneView},
	{post, "/api/v1/packages/{name}", "updatePackage", (*Server).handleUpdatePackage, access.Packages, access.Write, access.One, forTenants | takesDryRun},
	{put, "/api/v1/packages/{name}", "putPackage", (*Server).handlePutPackage, access.Packages, access.Write, access.One, forTenants | takesDryRun},
	{del, "/api/v1/packages/{name}", "deletePackage", (*Server).handleDeletePackage, access.Packages, access.Write, access.One, forTenants | takesDryRun},
	{get, "/api/v1/packages/{name}/tree", "getPackageTree", (*Server).handlePackageTree, access.Packages, access.Read, access.One, forTenants},

	{get, "/api/v1/deployments", "listDeployments", (*Server).handleListDeployments, access.Deployments, access.Read, access.Many, forTenants},
	{post, "/api/v1/deployments", "postDeployment", (*Server).handlePostDeployment, access.Deployments, access.Write, access.Many, forTenants | takesDryRun},
	{get, "/api/v1/deployments/{key}", "getDeployment", (*Server).handleGetDeployment, access.Deployments, access.Read, access.One, forTenants | oneView},
	{put, "/api/v1/deployments/{key}", "putDeployment", (*Server).handlePutDeployment, access.Deployments, access.Write, access.One, forTenants | takesDryRun},
	{del, "/api/v1/deployments/{key}", "deleteDeployment", (*Server).handleDeleteDeployment, access.Deployments, access.Write, access.One, forTenants | takesDryRun},
	{get, "/api/v1/deployments/{key}/plan", "getDeploymentPlan", (*Server).handleDeploymentPlan, access.Deployments, access.Read, access.One, forTenants},
	{get, "/api/v1/deployments/{key}/tree", "getDeploymentTree", (*Server).handleDeploymentTree, access.Deployments, access.Read, access.One, forTenants | relayed},
	{get, "/api/v1/deployments/{key}/revisions", "listRevisions", (*Server).handleListRevisions, access.Deployments, access.Read, access.One, forTenants},
	{get, "/api/v1/deployments/{key}/revisions/{revision}", "getRevision", (*Server).handleGetRevision, access.Deployments, access.Read, access.One, forTenants},
	{get, "/api/v1/deployments/{key}/revisions/{revision}/diff", "diffRevisions", (*Server).handleDiffRevisions, access.Deployments, access.Read, access.One, forTenants},
	{post, "/api/v1/deployments/{key}/rollback", "rollbackDeployment", (*Server).handleRollbackDeployment, access.Deployments, access.Write, access.One, forTenants | takesDryRun},
	{post, "/api/v1/deployments/{key}/pause", "pauseDeployment", (*Server).handlePauseDeployment, access.Deployments, access.Write, access.One, forTenants},
	{post, "/api/v1/deployments/{key}/resume", "resumeDeployment", (*Server).handleResumeDeployment, access.Deployments, access.Write, access.One, forTenants},
	{post, "/api/v1/deployments/{key}/lose-objects", "loseObjects", (*Server).handleLoseObjects, access.Deployments, access.Write, access.One, forTenants},
	{post, "/api/v1/deployments/{key}/restart", "restartDeployment", (*Server).handleRestart, access.Deployments, access.Write, access.One, forTenants},
	{post, "/api/v1/deployments/{key}/restart-functions", "restartFunctions", (*Server).handleRestartFunctions, access.Deployments, access.Write, access.One, forTenants | relayed},
	// Like logs, it reads pods on the caller's behalf, which viewers can't.
	{get, "/api/v1/deployments/{key}/restart-functions", "getFunctionRestart", (*Server).handleFunctionsRestarted, access.Logs, access.Read, access.One, forTenants | relayed},
	{post, "/api/v1/deployments/{key}/invoke/{method}", "invoke", (*Server).handleInvoke, access.Deployments, access.Write, access.One, forTenants | relayed},
	{get, "/api/v1/deployments/{key}/objects", "listObjects", understood((*Server).handleListObjects), access.Objects, access.Read, access.One, forTenants | relayed},
	{get, "/api/v1/deployments/{key}/object", "getObject", understood((*Server).handleGetObject), access.Objects, access.Read, access.One, forTenants | relayed},
	// An export counts as a write, so that the audit log has it, and no foreign page can start one.
	{post, "/api/v1/deployments/{key}/export", "exportObjects", (*Server).handleExportObjects, access.Objects, access.Write, access.One, forTenants | relayed},
	{post, "/api/v1/deployments/{key}/import", "importObjects", (*Server).handleImportObjects, access.Objects, access.Write, access.One, forTenants | relayed},
	{get, "/api/v1/deployments/{key}/logs", "getLogs", (*Server).handleLogs, access.Logs, access.Read, access.One, forTenants},
	{get, "/api/v1/deployments/{key}/events", "listDeploymentEvents", (*Server).handleDeploymentEvents, access.Deployments, access.Read, access.One, forTenants},
	{get, "/api/v1/deployments/{key}/units", "listUnits", (*Server).handleListUnits, access.Deployments, access.Read, access.One, forTenants},
	{del, "/api/v1/deployments/{key}/units/{id}", "endUnit", (*Server).handleEndUnit, access.Deployments, access.Write, access.One, 0},
	{get, "/api/v1/deployments/{key}/cluster-mappings", "getClusterMappings", (*Server).handleMappings, access.Deployments, access.Read, access.One, forTenants},
	{get, "/api/v1/deployments/{key}/env-mappings", "getEnvMappings", (*Server).handleMappings, access.Deployments, access.Read, access.One, forTenants},

	{get, "/api/v1/classes", "listClasses", (*Server).handleListClasses, access.Packages, access.Read, access.Many, forTenants},
	{get, "/api/v1/functions", "listFunctions", (*Server).handleListFunctions, access.Packages, access.Read, access.Many, forTenants},

	{get, "/api/v1/deployment-records", "listRecords", (*Server).handleListRecords, access.Deployments, access.Read, access.Many, forTenants | relayed},
	{get, "/api/v1/deployment-records/{id}", "getRecord", (*Server).handleGetRecord, access.Deployments, access.Read, access.One, forTenants | relayed},
	{get, "/api/v1/class-runtimes", "listClassRuntimes", (*Server).handleListClassRuntimes, access.Deployments, access.Read, access.Many, forTenants | relayed},
	{get, "/api/v1/class-runtimes/{id}", "getClassRuntime", (*Server).handleGetRecord, access.Deployments, access.Read, access.One, forTenants | relayed},
	{get, "/api/v1/deployment-status/{id}", "getDeploymentStatus", (*Server).handleDeploymentStatus, access.Deployments, access.Read, access.One, forTenants | relayed},
	{get, "/api/v1/topology", "getTopology", (*Server).handleTopology, access.Deployments, access.Read, access.Many, forTenants},
	{get, "/api/v1/events", "listEvents", (*Server).handleListEvents, access.Deployments, access.Read, access.Many, forTenants},

	{get, "/api/v1/clusters", "listClusters", (*Server).handleListClusters, access.Clusters, access.Read, access.Many, forTenants},
	{post, "/api/v1/clusters", "createCluster", (*Server).handleCreateCluster, access.Clusters, access.Write, access.Many, 0},
	{get, "/api/v1/clusters/{name}", "getCluster", (*Server).handleGetCluster, access.Clusters, access.Read, access.One, forTenants},
	{put, "/api/v1/clusters/{name}", "putCluster", (*Server).handlePutCluster, access.Clusters, access.Write, access.One, 0},
	{del, "/api/v1/clusters/{name}", "deleteCluster", (*Server).handleDeleteCluster, access.Clusters, access.Write, access.One, takesDryRun},
	{post, "/api/v1/clusters/{name}/cordon", "cordonCluster", (*Server).handleCordonCluster, access.Clusters, access.Write, access.One, 0},
	{post, "/api/v1/clusters/{name}/uncordon", "uncordonCluster", (*Server).handleUncordonCluster, access.Clusters, access.Write, access.One, 0},
	{post, "/api/v1/clusters/{name}/drain", "drainCluster", (*Server).handleDrainCluster, access.Clusters, access.Write, access.One, takesDryRun},
	{get, "/api/v1/clusters/{name}/units", "listClusterUnits", (*Server).handleListClusterUnits, access.Clusters, access.Read, access.One, forTenants},
	{get, "/api/v1/clusters/{name}/events", "listClusterEvents", (*Server).handleClusterEvents, access.Clusters, access.Read, access.One, 0},
	{get, "/api/v1/clusters/{name}/health", "getClusterHealth", (*Server).handleClusterHealth, access.Clusters, access.Read, access.One, forTenants},
	{get, "/api/v1/envs", "listEnvs", (*Server).handleListClusters, access.Clusters, access.Read, access.Many, forTenants},
	{get, "/api/v1/envs/health", "listEnvHealth", (*Server).handleListClusterHealth, access.Clusters, access.Read, access.Many, forTenants},
	{get, "/api/v1/envs/{name}/health", "getEnvHealth", (*Server).handleClusterHealth, access.Clusters, access.Read, access.One, forTenants},

	{get, "/api/v1/runtime-states", "listRuntimeStates", (*Server).handleListRuntimeStates, access.RuntimeStates, access.Read, access.Many, forTenants},
	{get, "/api/v1/runtime-states/{key}", "getRuntimeState", (*Server).handleGetRuntimeState, access.RuntimeStates, access.Read, access.One, forTenants | oneView},
	{put, "/api/v1/runtime-states/{key}", "putRuntimeState", (*Server).handlePutRuntimeState, access.RuntimeStates, access.Write, access.One, forTenants},

	{post, "/api/v1/apply", "apply", (*Server).handleApply, access.Packages, access.Write, access.Many, forTenants | takesDryRun},
	{post, "/api/v1/rehearse", "rehearse", (*Server).handleRehearse, access.Packages, access.Write, access.Many, relayed | takesDryRun},
	{get, "/api/v1/watch", "watch", (*Server).handleWatch, access.Deployments, access.Read, access.Many, forTenants},
	{get, "/api/v1/summary", "getSummary", (*Server).handleSummary, access.Nodes, access.Read, access.Everywhere, 0},
	{get, "/api/v1/trends", "getTrends", (*Server).handleTrends, access.Nodes, access.Read, access.Everywhere, 0},
	{get, "/api/v1/session", "getSession", (*Server).handleSession, access.Nodes, access.Read, access.Everywhere, forTenants},
	{get, "/api/v1/members", "listMembers", (*Server).handleListMembers, access.Nodes, access.Read, access.Everywhere, 0},
	{get, "/api/v1/cluster/health", "getControlPlaneHealth", (*Server).handleControlPlaneHealth, access.Nodes, access.Read, access.Everywhere, 0},
	{post, "/api/v1/cluster/leave", "leaveControlPlane", (*Server).handleLeave, access.Nodes, access.Write, access.Everywhere, 0},
	{post, "/api/v1/cluster/members/{name}/remove", "removeMember", (*Server).handleRemoveMember, access.Nodes, access.Write, access.Everywhere, 0},
	{post, "/api/v1/cluster/transfer-leader", "transferLeader", (*Server).handleTransferLeader, access.Nodes, access.Write, access.Everywhere, 0},
	{post, "/api/v1/cluster/compact", "compactNode", (*Server).handleCompact, access.Nodes, access.Write, access.Everywhere, 0},
	{post, "/api/v1/cluster/prune-modules", "pruneModules", (*Server).handlePruneModules, access.Nodes, access.Write, access.Everywhere, 0},
	{post, "/api/v1/cluster/log-level", "setLogLevel", (*Server).handleLogLevel, access.Nodes, access.Write, access.Everywhere, 0},
	{get, "/api/v1/cluster/profiles/{kind}", "getProfile", (*Server).handleProfile, access.Insides, access.Read, access.Everywhere, 0},
	{get, "/api/v1/cluster/report", "getReport", (*Server).handleReport, access.Insides, access.Read, access.Everywhere, 0},
	{post, "/api/v1/cluster/join", "joinControlPlane", (*Server).handleJoin, access.Nodes, access.Write, access.Everywhere, 0},
	{get, snapshotPath, "saveSnapshot", (*Server).handleSaveSnapshot, access.State, access.Read, access.Everywhere, auditBackup},
	{post, snapshotPath, "restoreSnapshot", (*Server).handleRestoreSnapshot, access.State, access.Write, access.Everywhere, auditBackup},
	{get, "/api/v1/cluster/snapshots", "listSnapshots", (*Server).handleListSnapshots, access.Backups, access.Read, access.Everywhere, 0},
	{post, "/api/v1/cluster/snapshots/run", "runSnapshot", (*Server).handleRunSnapshot, access.Backups, access.Write, access.Everywhere, auditBackup},

	{get, "/api/v1/webhooks", "listWebhooks", (*Server).handleListWebhooks, access.Nodes, access.Read, access.Everywhere, 0},
	{post, "/api/v1/webhooks/{name}/test", "testWebhook", (*Server).handleTestWebhook, access.Nodes, access.Write, access.Everywhere, 0},
	{get, "/api/v1/audit/hashes", "listAuditHashes", (*Server).handleListAuditHashes, access.Nodes, access.Read, access.Everywhere, 0},
	{get, "/api/v1/projects", "listProjects", (*Server).handleListProjects, access.Packages, access.Read, access.Many, forTenants},
	{post, "/api/v1/projects", "createProject", (*Server).handleCreateProject, access.Access, access.Write, access.Everywhere, 0},
	{put, "/api/v1/projects/{name}", "putProject", (*Server).handlePutProject, access.Access, access.Write, access.Everywhere, 0},
	{del, "/api/v1/projects/{name}", "deleteProject", (*Server).handleDeleteProject, access.Access, access.Write, access.Everywhere, 0},
	{post, "/api/v1/projects/{name}/packages", "movePackages", (*Server).handleMovePackages, access.Access, access.Write, access.Everywhere, takesDryRun},
	{get, "/api/v1/access/grants", "listGrants", (*Server).handleListGrants, access.Access, access.Read, access.Many, forTenants},
	{post, "/api/v1/access/grants", "createGrant", (*Server).handleCreateGrant, access.Access, access.Write, access.Many, forTenants},
	{del, "/api/v1/access/grants/{id}", "deleteGrant", (*Server).handleDeleteGrant, access.Access, access.Write, access.One, forTenants},
	{get, "/api/v1/access/tokens", "listTokens", (*Server).handleListTokens, access.Access, access.Read, access.Many, forTenants},
	{post, "/api/v1/access/tokens", "createToken", (*Server).handleCreateToken, access.Access, access.Write, access.Many, forTenants},
	{post, "/api/v1/access/tokens/{id}/rotate", "rotateToken", (*Server).handleRotateToken, access.Access, access.Write, access.One, forTenants},
	{del, "/api/v1/access/tokens/{id}", "revokeToken", (*Server).handleRevokeToken, access.Access, access.Write, access.One, forTenants},

	{get, "/api/v1/artifacts", "listArtifacts", (*Server).handleListArtifacts, access.Packages, access.Read, access.Many, forTenants},
	{get, artifactPath + "{id}", "getArtifact", (*Server).handleGetArtifact, access.Public, access.Read, access.Everywhere, 0},
	{put, artifactPath + "{id}", "putArtifact", (*Server).handlePutArtifact, access.Packages, access.Write, access.Many, forTenants | relayed},
	{get, artifactPath + "{id}/status", "getArtifactStatus", (*Server).handleGetArtifactStatus, access.Packages, access.Read, access.Many, forTenants | relayed},
	{post, "/api/v1/scripts/compile", "compileScript", (*Server).handleCompileScript, access.Packages, access.Write, access.Many, forTenants | relayed | takesDryRun},
	{post, "/api/v1/scripts/build", "buildScript", (*Server).handleBuildScript, access.Packages, access.Write, access.Many, forTenants | relayed},
	{post, "/api/v1/scripts/test", "testScript", (*Server).handleTestScript, access.Packages, access.Write, access.Many, forTenants | relayed | takesDryRun},
	{post, "/api/v1/scripts/deploy", "deployScript", (*Server).handleDeployScript, access.Packages, access.Write, access.Many, forTenants | relayed},
	{get, "/api/v1/scripts/{name}/{function}", "getScript", (*Server).handleGetScript, access.Packages, access.Read, access.One, forTenants},
	{get, gatewayRoute, "getFromGateway", (*Server).handleGateway, access.Deployments, access.Read, access.Everywhere, relayed},
	{post, gatewayRoute, "postToGateway", (*Server).handleGateway, access.Deployments, access.Write, access.Everywhere, relayed | takesDryRun},
	{put, gatewayRoute, "putToGateway", (*Server).handleGateway, access.Deployments, access.Write, access.Everywhere, relayed | takesDryRun},
	{del, gatewayRoute, "deleteAtGateway", (*Server).handleGateway, access.Deployments, access.Write, access.Everywhere, relayed | takesDryRun},

	{get, loginPath, "listDoors", (*Server).handleListDoors, access.Public, access.Read, access.Everywhere, 0},
	{post, loginPath, "login", (*Server).handleLogin, access.Public, access.Write, access.Everywhere, auditLogin},
	{get, loginPath + "/{name}", "beginLogin", (*Server).handleBeginLogin, access.Public, access.Read, access.Everywhere, 0},
	{get, loginPath + "/{name}/callback", "finishLogin", (*Server).handleFinishLogin, access.Public, access.Read, access.Everywhere, auditLogin},
	{del, loginPath, "logout", (*Server).handleLogout, access.Public, access.Write, access.Everywhere, auditLogin},

	{get, "/health", "health", (*Server).handleHealth, access.Public, access.Read, access.Everywhere, healthCheck},
	{get, "/livez", "livez", (*Server).handleLivez, access.Public, access.Read, access.Everywhere, healthCheck},
	{get, "/readyz", "readyz", (*Server).handleReadyz, access.Public, access.Read, access.Everywhere, healthCheck},
	{get, "/metrics", "metrics", (*Server).handleMetrics, access.Metrics, access.Read, access.Everywhere, healthCheck},
	{get, "/openapi.yaml", "openapi", (*Server).handleOpenAPI, access.Public, access.Read, access.Everywhere, 0},
	{get, "/schema.json", "schema", (*Server).handleSchema, access.Public, access.Read, access.Everywhere, 0},
	{get, consolePath, "console", (*Server).handleConsole, access.Public, access.Read, access.Everywhere, 0},
	{get, "/", "ui", (*Server).handleUI, access.Public, access.Read, access.Everywhere, 0},
}

// servedRoute is a route with its metrics.
type servedRoute struct {
	route
	metrics *routeMetrics
	// operation is the method and path; it is the name of the route's spans.
	operation string
}

func serve(rt route, m *routeMetrics) *servedRoute {
	return &servedRoute{route: rt, metrics: m, operation: rt.method + " " + rt.path}
}

// wrap adds the steps that every request passes before it reaches its route's handler.
func (s *Server) wrap(r *servedRoute) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) { s.handle(request{s: s, ctx: ctx}, r) }
}

// newRouter builds the dispatcher over routes.
func (s *Server) newRouter() fasthttp.RequestHandler {
	r := router.New()
	// Existing clients never rely on redirects, and redirecting a write is dangerous.
	r.RedirectTrailingSlash, r.RedirectFixedPath = false, false
	s.unrouted = newRouteMetrics(s.deps.Metrics, "none")
	hot := hotRoutes{s: s}
	for _, rt := range routes {
		if rt.verb != access.Read && !rt.has(takesDryRun) {
			rt.handle = withoutDryRun(rt.handle)
		}
		switch {
		case rt.verb != access.Read:
			rt.handle = fromOwnPages(understood(rt.handle))
		case rt.scope == access.Many: // a misspelled filter would match everything
			rt.handle = understood(rt.handle)
		}
		served := serve(rt, newRouteMetrics(s.deps.Metrics, rt.name))
		hot.add(served)
		if rt.name == "getArtifact" {
			s.modulePort.open(s, served)
		}
		handle := s.wrap(served)
		r.Handle(rt.method, rt.path, handle)
		if rt.method == get {
			r.Handle(fasthttp.MethodHead, rt.path, handle)
		}
	}
	other := func(name string, handle handler) fasthttp.RequestHandler {
		return s.wrap(serve(route{name: name, handle: handle}, s.unrouted))
	}
	r.GlobalOPTIONS = other("options", (*Server).handleOptions)
	r.MethodNotAllowed = other("method_not_allowed", (*Server).handleMethodNotAllowed)
	r.NotFound = other("not_found", (*Server).handleNoRoute)
	hot.others = r.Handler
	return hot.serve
}

// hotRoutes handles the most frequent requests, GET and PUT of a single package, without the
// router, which copies a path parameter three times.
type hotRoutes struct {
	s        *Server
	get, put *servedRoute
	others   fasthttp.RequestHandler
}

// hotPrefix is followed by the only parameter of the hot routes.
const hotPrefix = "/api/v1/packages/"

func (h *hotRoutes) add(rt *servedRoute) {
	switch {
	case rt.path != hotPrefix+"{name}":
	case rt.method == get:
		h.get = rt
	case rt.method == put:
		h.put = rt
	}
}

func (h *hotRoutes) serve(ctx *fasthttp.RequestCtx) {
	h.s.cutPrefix(ctx)
	found := h.get
	if !ctx.IsGet() {
		found = h.put
	}
	name, ours := bytes.CutPrefix(ctx.URI().PathOriginal(), []byte(hotPrefix))
	if !ours || len(name) == 0 || bytes.IndexByte(name, '/') >= 0 || found == nil || string(ctx.Method()) != found.method {
		h.others(ctx)
		return
	}
	h.s.handle(request{s: h.s, ctx: ctx, param: string(name)}, found)
}
