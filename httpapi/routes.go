package httpapi

import (
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/auth"
	"github.com/oprc/oprc-pm/httpapi/internal/catalogue"
	"github.com/oprc/oprc-pm/httpapi/internal/classes"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/fleet"
	"github.com/oprc/oprc-pm/httpapi/internal/nodes"
	"github.com/oprc/oprc-pm/httpapi/internal/promotion"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
)

const (
	get  = fasthttp.MethodGet
	post = fasthttp.MethodPost
	put  = fasthttp.MethodPut
	del  = fasthttp.MethodDelete
)

// route is a row of the route table. The rows are unkeyed struct literals, so a row that does not say who may call it
// does not compile.
type route web.Route

// by returns a handler that reads a path parameter and passes its value to handle.
func by(parameter string, handle func(web.Request, string) error) func(web.Request) error {
	return func(rq web.Request) error {
		value, err := rq.PathParam(parameter)
		if err != nil {
			return err
		}
		return handle(rq, value)
	}
}

// routes is the one table of operations. HEAD works wherever GET does and OPTIONS everywhere.
func (s *Server) routes() []route {
	return slices.Concat(s.documentRoutes(), fleetRoutes(), s.classRoutes(), s.accessRoutes(), s.nodeRoutes(), s.ownRoutes())
}

// documentRoutes returns the routes that read, write and watch the documents that users declare.
func (s *Server) documentRoutes() []route {
	return []route{
		{get, "/api/v1/packages", "listPackages", catalogue.ListPackages, access.Packages, access.Read, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/packages", "createPackage", documents.CreatePackage, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.TakesDryRun},
		{get, "/api/v1/packages/{name}", "getPackage", by("name", catalogue.GetPackage), access.Packages, access.Read, access.ScopeOne, web.ForTenants | web.SingleRead},
		{post, "/api/v1/packages/{name}", "updatePackage", by("name", documents.UpdatePackage), access.Packages, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},
		{put, "/api/v1/packages/{name}", "putPackage", by("name", documents.PutPackage), access.Packages, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},
		{del, "/api/v1/packages/{name}", "deletePackage", by("name", documents.DeletePackage), access.Packages, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},

		{get, "/api/v1/packages/{name}/versions", "listVersions", by("name", catalogue.ListVersions), access.Packages, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/packages/{name}/versions/{version}", "getVersion", by("name", catalogue.GetVersion), access.Packages, access.Read, access.ScopeOne, web.ForTenants},
		{post, "/api/v1/packages/{name}/promote", "promote", by("name", promotion.Promote), access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},
		{get, "/api/v1/deployments", "listDeployments", catalogue.ListDeployments, access.Deployments, access.Read, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/deployments", "postDeployment", documents.PostDeployment, access.Deployments, access.Write, access.ScopeMany, web.ForTenants | web.TakesDryRun},
		{get, "/api/v1/deployments/{key}", "getDeployment", by("key", catalogue.GetDeployment(s.classes.AnswerMethods)), access.Deployments, access.Read, access.ScopeOne, web.ForTenants | web.SingleRead},
		{put, "/api/v1/deployments/{key}", "putDeployment", by("key", documents.PutDeployment), access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},
		{del, "/api/v1/deployments/{key}", "deleteDeployment", by("key", documents.DeleteDeployment), access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},
		{get, "/api/v1/deployments/{key}/plan", "getDeploymentPlan", by("key", documents.GetDeploymentPlan), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},

		{get, "/api/v1/classes", "listClasses", catalogue.ListClasses, access.Packages, access.Read, access.ScopeMany, web.ForTenants},
		{get, "/api/v1/functions", "listFunctions", catalogue.ListFunctions, access.Packages, access.Read, access.ScopeMany, web.ForTenants},

		{get, "/api/v1/runtime-states", "listRuntimeStates", catalogue.ListRuntimeStates, access.RuntimeStates, access.Read, access.ScopeMany, web.ForTenants},
		{get, "/api/v1/runtime-states/{key}", "getRuntimeState", by("key", catalogue.GetRuntimeState), access.RuntimeStates, access.Read, access.ScopeOne, web.ForTenants | web.SingleRead},
		{put, "/api/v1/runtime-states/{key}", "putRuntimeState", by("key", documents.PutRuntimeState), access.RuntimeStates, access.Write, access.ScopeOne, web.ForTenants},

		{post, "/api/v1/apply", "apply", documents.Apply, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.TakesDryRun},
		{post, "/api/v1/rehearse", "rehearse", s.documents.Rehearse, access.Packages, access.Write, access.ScopeMany, web.Relayed | web.TakesDryRun},
		{get, "/api/v1/watch", "watch", s.watches.Watch, access.Deployments, access.Read, access.ScopeMany, web.ForTenants},

		{post, "/api/v1/projects/{name}/packages", "movePackages", by("name", documents.MovePackages), access.Access, access.Write, access.ScopeGlobal, web.TakesDryRun},
	}
}

// fleetRoutes returns the routes that show and control what runs in which cluster.
func fleetRoutes() []route {
	return []route{
		{get, "/api/v1/packages/{name}/tree", "getPackageTree", by("name", fleet.PackageTree), access.Packages, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/deployments/{key}/tree", "getDeploymentTree", by("key", fleet.DeploymentTree), access.Deployments, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/deployments/{key}/revisions", "listRevisions", by("key", fleet.ListRevisions), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/deployments/{key}/revisions/{revision}", "getRevision", by("key", fleet.GetRevision), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/deployments/{key}/revisions/{revision}/diff", "diffRevisions", by("key", fleet.DiffRevisions), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{post, "/api/v1/deployments/{key}/rollback", "rollbackDeployment", fleet.RollbackDeployment, access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.TakesDryRun},
		{post, "/api/v1/deployments/{key}/pause", "pauseDeployment", fleet.PauseDeployment, access.Deployments, access.Write, access.ScopeOne, web.ForTenants},
		{post, "/api/v1/deployments/{key}/resume", "resumeDeployment", fleet.ResumeDeployment, access.Deployments, access.Write, access.ScopeOne, web.ForTenants},
		// This route lets a rollout ignore the maintenance windows of clusters. The windows are settings of the
		// clusters, so the route needs the right to change clusters.
		{post, "/api/v1/deployments/{key}/lift-windows", "liftWindows", by("key", fleet.IgnoreWindows), access.Clusters, access.Write, access.ScopeOne, 0},
		{post, "/api/v1/deployments/{key}/lose-objects", "loseObjects", fleet.AllowObjectLoss, access.Deployments, access.Write, access.ScopeOne, web.ForTenants},
		{post, "/api/v1/deployments/{key}/restart", "restartDeployment", fleet.Restart, access.Deployments, access.Write, access.ScopeOne, web.ForTenants},
		{post, "/api/v1/deployments/{key}/prepare-restart", "prepareRestart", fleet.PrepareRestart, access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.Relayed},
		{post, "/api/v1/deployments/{key}/restart-functions", "restartFunctions", fleet.RestartFunctions, access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.Relayed},
		// Like the route for logs, this route reads pods on the caller's behalf, which the viewer role does not allow.
		{get, "/api/v1/deployments/{key}/restart-functions", "getFunctionRestart", fleet.GetFunctionRestartStatus, access.Logs, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},

		{get, "/api/v1/deployments/{key}/logs", "getLogs", fleet.Logs, access.Logs, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/deployments/{key}/events", "listDeploymentEvents", by("key", fleet.DeploymentEvents), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/deployments/{key}/units", "listUnits", by("key", fleet.ListUnits), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{del, "/api/v1/deployments/{key}/units/{id}", "endUnit", by("key", fleet.DeleteReplacedUnit), access.Deployments, access.Write, access.ScopeOne, 0},
		{get, "/api/v1/deployments/{key}/cluster-mappings", "getClusterMappings", by("key", fleet.GetClusterMappings), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/deployments/{key}/env-mappings", "getEnvMappings", by("key", fleet.GetClusterMappings), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},

		{get, "/api/v1/deployment-records", "listRecords", fleet.ListRecords, access.Deployments, access.Read, access.ScopeMany, web.ForTenants | web.Relayed},
		{get, "/api/v1/deployment-records/{id}", "getRecord", fleet.GetRecord, access.Deployments, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/class-runtimes", "listClassRuntimes", fleet.ListClassRuntimes, access.Deployments, access.Read, access.ScopeMany, web.ForTenants | web.Relayed},
		{get, "/api/v1/class-runtimes/{id}", "getClassRuntime", fleet.GetRecord, access.Deployments, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/deployment-status/{id}", "getDeploymentStatus", fleet.DeploymentStatus, access.Deployments, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/topology", "getTopology", fleet.Topology, access.Deployments, access.Read, access.ScopeMany, web.ForTenants},
		{get, "/api/v1/units", "listAllUnits", fleet.ListAllUnits, access.Deployments, access.Read, access.ScopeMany, web.ForTenants},
		{get, "/api/v1/events", "listEvents", fleet.ListEvents, access.Deployments, access.Read, access.ScopeMany, web.ForTenants},

		{get, "/api/v1/clusters", "listClusters", fleet.ListClusters, access.Clusters, access.Read, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/clusters", "createCluster", fleet.CreateCluster, access.Clusters, access.Write, access.ScopeMany, 0},
		{get, "/api/v1/clusters/{name}", "getCluster", fleet.GetCluster, access.Clusters, access.Read, access.ScopeOne, web.ForTenants},
		{put, "/api/v1/clusters/{name}", "putCluster", by("name", fleet.PutCluster), access.Clusters, access.Write, access.ScopeOne, 0},
		{del, "/api/v1/clusters/{name}", "deleteCluster", by("name", fleet.DeleteCluster), access.Clusters, access.Write, access.ScopeOne, web.TakesDryRun},
		{post, "/api/v1/clusters/{name}/cordon", "cordonCluster", fleet.CordonCluster, access.Clusters, access.Write, access.ScopeOne, 0},
		{post, "/api/v1/clusters/{name}/uncordon", "uncordonCluster", fleet.UncordonCluster, access.Clusters, access.Write, access.ScopeOne, 0},
		{post, "/api/v1/clusters/{name}/protect", "protectCluster", fleet.ProtectCluster, access.Clusters, access.Write, access.ScopeOne, 0},
		{post, "/api/v1/clusters/{name}/unprotect", "unprotectCluster", fleet.UnprotectCluster, access.Clusters, access.Write, access.ScopeOne, 0},
		{post, "/api/v1/clusters/{name}/drain", "drainCluster", fleet.DrainCluster, access.Clusters, access.Write, access.ScopeOne, web.TakesDryRun},
		{post, "/api/v1/clusters/{name}/agent", "joinCluster", by("name", fleet.JoinCluster), access.Clusters, access.Write, access.ScopeOne, web.TakesDryRun},
		{del, "/api/v1/clusters/{name}/agent", "revokeAgent", by("name", fleet.RevokeAgent), access.Clusters, access.Write, access.ScopeOne, 0},
		{post, "/api/v1/clusters/{name}/agent/upgrade", "upgradeAgent", by("name", fleet.UpgradeAgent), access.Clusters, access.Write, access.ScopeOne, web.Relayed | web.TakesDryRun},
		{get, fleet.KubernetesRoute, "getFromKubernetes", by("name", fleet.ProxyToKubernetes), access.Kubernetes, access.Read, access.ScopeGlobal, web.Relayed},
		{post, fleet.KubernetesRoute, "postToKubernetes", by("name", fleet.ProxyToKubernetes), access.Kubernetes, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
		{put, fleet.KubernetesRoute, "putToKubernetes", by("name", fleet.ProxyToKubernetes), access.Kubernetes, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
		{fasthttp.MethodPatch, fleet.KubernetesRoute, "patchAtKubernetes", by("name", fleet.ProxyToKubernetes), access.Kubernetes, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
		{del, fleet.KubernetesRoute, "deleteAtKubernetes", by("name", fleet.ProxyToKubernetes), access.Kubernetes, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
		{get, "/api/v1/tunnel", "openTunnel", fleet.OpenTunnel, access.Public, access.Read, access.ScopeGlobal, web.HealthCheck},
		{get, "/api/v1/clusters/{name}/units", "listClusterUnits", by("name", fleet.ListClusterUnits), access.Clusters, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/clusters/{name}/events", "listClusterEvents", by("name", fleet.ClusterEvents), access.Clusters, access.Read, access.ScopeOne, 0},
		{get, "/api/v1/clusters/{name}/health", "getClusterHealth", fleet.ClusterHealth, access.Clusters, access.Read, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/envs", "listEnvs", fleet.ListClusters, access.Clusters, access.Read, access.ScopeMany, web.ForTenants},
		{get, "/api/v1/envs/health", "listEnvHealth", fleet.ListClusterHealth, access.Clusters, access.Read, access.ScopeMany, web.ForTenants},
		{get, "/api/v1/envs/{name}/health", "getEnvHealth", fleet.ClusterHealth, access.Clusters, access.Read, access.ScopeOne, web.ForTenants},

		{get, "/api/v1/members", "listMembers", fleet.ListMembers, access.Nodes, access.Read, access.ScopeGlobal, 0},
	}
}

// classRoutes returns the routes that reach a running class, its objects or its code.
func (s *Server) classRoutes() []route {
	return []route{
		{post, "/api/v1/deployments/{key}/invoke/{method}", "invoke", s.classes.Invoke, access.Deployments, access.Write, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/deployments/{key}/objects", "listObjects", s.classes.ListObjects, access.Objects, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/deployments/{key}/object", "getObject", web.WarnUnknownParameters(s.classes.GetObject), access.Objects, access.Read, access.ScopeOne, web.ForTenants | web.Relayed},
		{put, "/api/v1/deployments/{key}/object", "setEntry", s.classes.SetEntry, access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.TakesDryRun},
		// An export counts as a write, so that it appears in the audit log, and no web page of another origin can start
		// one.
		{post, "/api/v1/deployments/{key}/export", "exportObjects", s.classes.ExportObjects, access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed},
		{post, "/api/v1/deployments/{key}/import", "importObjects", s.classes.ImportObjects, access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed},
		{get, "/api/v1/deployments/{key}/backups", "listObjectBackups", by("key", s.classes.ListBackups), access.Deployments, access.Read, access.ScopeOne, web.ForTenants | web.Relayed | web.AuditBackup},
		{post, "/api/v1/deployments/{key}/backups", "backUpObjects", s.classes.BackUp, access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.AuditBackup},
		{post, "/api/v1/deployments/{key}/backups/{id}/export", "exportObjectBackup", by("key", s.classes.ExportBackup), access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.AuditBackup},
		{post, "/api/v1/deployments/{key}/backups/{id}/dismiss", "dismissLoss", by("key", s.classes.DismissLoss), access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.AuditBackup | web.TakesDryRun},
		{get, "/api/v1/deployments/{key}/restores", "listObjectRestores", by("key", classes.ListRestores), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{post, "/api/v1/deployments/{key}/restores", "restoreObjects", s.classes.Restore, access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.AuditBackup | web.TakesDryRun},
		{post, "/api/v1/deployments/{key}/restores/cancel", "cancelObjectRestore", classes.CancelRestore, access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.AuditBackup},
		{get, "/api/v1/deployments/{key}/publications", "listPublications", by("key", classes.ListPublications), access.Deployments, access.Read, access.ScopeOne, web.ForTenants},
		{put, "/api/v1/deployments/{key}/publications/{publication}", "publishObjects", by("publication", s.classes.Publish), access.Publications, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.TakesDryRun},
		{post, "/api/v1/deployments/{key}/publications/{publication}/undo", "undoPublication", by("publication", s.classes.UndoPublication), access.Publications, access.Write, access.ScopeOne, web.ForTenants | web.Relayed | web.TakesDryRun},
		{del, "/api/v1/deployments/{key}/publications/{publication}", "removePublication", by("publication", s.classes.RemovePublication), access.Objects, access.Write, access.ScopeOne, web.ForTenants | web.Relayed},

		{post, "/api/v1/cluster/prune-modules", "pruneModules", classes.PruneModules, access.Nodes, access.Write, access.ScopeGlobal, 0},

		{get, "/api/v1/artifacts", "listArtifacts", classes.ListArtifacts, access.Packages, access.Read, access.ScopeMany, web.ForTenants},
		{get, classes.ArtifactPath + "{id}", "getArtifact", classes.GetArtifact, access.Public, access.Read, access.ScopeGlobal, 0},
		{put, classes.ArtifactPath + "{id}", "putArtifact", classes.PutArtifact, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.Relayed},
		{get, classes.ArtifactPath + "{id}/status", "getArtifactStatus", classes.GetArtifactStatus, access.Packages, access.Read, access.ScopeMany, web.ForTenants | web.Relayed},
		{post, "/api/v1/scripts/compile", "compileScript", s.classes.CompileScript, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.Relayed | web.PassesQuery},
		{post, "/api/v1/scripts/build", "buildScript", s.classes.BuildScript, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.Relayed},
		{post, "/api/v1/scripts/test", "testScript", s.classes.TestScript, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.Relayed | web.PassesQuery},
		{post, "/api/v1/scripts/deploy", "deployScript", s.classes.DeployScript, access.Packages, access.Write, access.ScopeMany, web.ForTenants | web.Relayed},
		{get, "/api/v1/scripts/{name}/{function}", "getScript", s.classes.GetScript, access.Packages, access.Read, access.ScopeOne, web.ForTenants},
		{get, classes.GatewayRoute, "getFromGateway", s.classes.ProxyToGateway, access.Objects, access.Read, access.ScopeGlobal, web.Relayed},
		{post, classes.GatewayRoute, "postToGateway", s.classes.ProxyToGateway, access.Deployments, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
		{put, classes.GatewayRoute, "putToGateway", s.classes.ProxyToGateway, access.Objects, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
		{del, classes.GatewayRoute, "deleteAtGateway", s.classes.ProxyToGateway, access.Objects, access.Write, access.ScopeGlobal, web.Relayed | web.PassesQuery},
	}
}

// accessRoutes returns the routes for logins, tokens, grants and projects.
func (s *Server) accessRoutes() []route {
	return []route{
		{get, "/api/v1/session", "getSession", auth.Session, access.Nodes, access.Read, access.ScopeGlobal, web.ForTenants},
		{get, "/api/v1/audit/hashes", "listAuditHashes", auth.ListAuditHashes, access.Nodes, access.Read, access.ScopeGlobal, 0},
		{get, "/api/v1/projects", "listProjects", auth.ListProjects, access.Packages, access.Read, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/projects", "createProject", auth.CreateProject, access.Access, access.Write, access.ScopeGlobal, 0},
		{put, "/api/v1/projects/{name}", "putProject", by("name", auth.PutProject), access.Access, access.Write, access.ScopeGlobal, 0},
		{del, "/api/v1/projects/{name}", "deleteProject", by("name", auth.DeleteProject), access.Access, access.Write, access.ScopeGlobal, 0},

		{get, "/api/v1/access/grants", "listGrants", auth.ListGrants, access.Access, access.Read, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/access/grants", "createGrant", auth.CreateGrant, access.Access, access.Write, access.ScopeMany, web.ForTenants},
		{del, "/api/v1/access/grants/{id}", "deleteGrant", by("id", auth.DeleteGrant), access.Access, access.Write, access.ScopeOne, web.ForTenants},
		{get, "/api/v1/access/tokens", "listTokens", auth.ListTokens, access.Access, access.Read, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/access/tokens", "createToken", auth.CreateToken, access.Access, access.Write, access.ScopeMany, web.ForTenants},
		{post, "/api/v1/access/tokens/{id}/rotate", "rotateToken", auth.RotateToken, access.Access, access.Write, access.ScopeOne, web.ForTenants},
		{del, "/api/v1/access/tokens/{id}", "revokeToken", auth.RevokeToken, access.Access, access.Write, access.ScopeOne, web.ForTenants},

		{get, auth.LoginPath, "listDoors", auth.ListLoginProviders, access.Public, access.Read, access.ScopeGlobal, 0},
		{post, auth.LoginPath, "login", s.auth.Login, access.Public, access.Write, access.ScopeGlobal, web.AuditLogin},
		{get, auth.LoginPath + "/{name}", "beginLogin", by("name", auth.BeginLogin), access.Public, access.Read, access.ScopeGlobal, 0},
		{get, auth.LoginPath + "/{name}/callback", "finishLogin", by("name", s.auth.FinishLogin), access.Public, access.Read, access.ScopeGlobal, web.AuditLogin},
		{del, auth.LoginPath, "logout", s.auth.Logout, access.Public, access.Write, access.ScopeGlobal, web.AuditLogin},
	}
}

// nodeRoutes returns the routes that concern the control plane's own nodes.
func (s *Server) nodeRoutes() []route {
	return []route{
		{get, "/api/v1/summary", "getSummary", s.nodes.Summary, access.Nodes, access.Read, access.ScopeGlobal, 0},
		{get, "/api/v1/trends", "getTrends", nodes.Trends, access.Nodes, access.Read, access.ScopeGlobal, 0},
		{get, "/api/v1/cluster/health", "getControlPlaneHealth", nodes.ControlPlaneHealth, access.Nodes, access.Read, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/leave", "leaveControlPlane", nodes.Leave, access.Nodes, access.Write, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/members/{name}/remove", "removeMember", nodes.RemoveMember, access.Nodes, access.Write, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/transfer-leader", "transferLeader", nodes.TransferLeader, access.Nodes, access.Write, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/compact", "compactNode", nodes.Compact, access.Nodes, access.Write, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/log-level", "setLogLevel", nodes.SetLogLevel, access.Nodes, access.Write, access.ScopeGlobal, 0},
		{get, "/api/v1/cluster/profiles/{kind}", "getProfile", by("kind", nodes.Profile), access.Diagnostics, access.Read, access.ScopeGlobal, 0},
		{get, "/api/v1/cluster/report", "getReport", nodes.Report, access.Diagnostics, access.Read, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/join", "joinControlPlane", nodes.Join, access.Nodes, access.Write, access.ScopeGlobal, 0},
		{get, nodes.SnapshotPath, "saveSnapshot", nodes.SaveSnapshot, access.State, access.Read, access.ScopeGlobal, web.AuditBackup},
		{post, nodes.SnapshotPath, "restoreSnapshot", s.nodes.RestoreSnapshot, access.State, access.Write, access.ScopeGlobal, web.AuditBackup},
		{get, "/api/v1/cluster/snapshots", "listSnapshots", nodes.ListSnapshots, access.Backups, access.Read, access.ScopeGlobal, 0},
		{post, "/api/v1/cluster/snapshots/run", "runSnapshot", s.nodes.RunSnapshot, access.Backups, access.Write, access.ScopeGlobal, web.AuditBackup},

		{get, "/api/v1/webhooks", "listWebhooks", nodes.ListWebhooks, access.Nodes, access.Read, access.ScopeGlobal, 0},
		{post, "/api/v1/webhooks/{name}/test", "testWebhook", by("name", nodes.TestWebhook), access.Nodes, access.Write, access.ScopeGlobal, 0},

		{get, "/health", "health", nodes.Health, access.Public, access.Read, access.ScopeGlobal, web.HealthCheck},
		{get, "/livez", "livez", nodes.Livez, access.Public, access.Read, access.ScopeGlobal, web.HealthCheck},
		{get, "/readyz", "readyz", nodes.Readyz, access.Public, access.Read, access.ScopeGlobal, web.HealthCheck},
		{get, "/metrics", "metrics", nodes.Metrics, access.Metrics, access.Read, access.ScopeGlobal, web.HealthCheck},
	}
}

// ownRoutes returns the routes that serve the files that are built into the program.
func (s *Server) ownRoutes() []route {
	return []route{
		{get, "/openapi.yaml", "openapi", s.handleOpenAPI, access.Public, access.Read, access.ScopeGlobal, 0},
		{get, "/schema.json", "schema", s.handleSchema, access.Public, access.Read, access.ScopeGlobal, 0},
		{get, web.ConsolePath, "console", s.handleConsole, access.Public, access.Read, access.ScopeGlobal, 0},
		{get, "/", "ui", s.handleUI, access.Public, access.Read, access.ScopeGlobal, 0},
	}
}
