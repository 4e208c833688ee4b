package testproc

// crmIntegration is section 6, asked of CRMs that know it and nothing else.
var crmIntegration = chapter{"6 CRM integration", []requirement{
	await("CrmManager, one CrmClient for each cluster", `S=$M get clusters 'map([.name,.health.status])'`, `[["prod","Healthy"],["safe","Healthy"],["spare","Healthy"]]`),
	await("ClusterHealth", `S=$M get clusters/prod/health '[.cluster_name,.status,.crm_version,.node_count,.ready_nodes]'`, `["prod","Healthy","6",3,2]`),
	ask("CrmManager::get_default_client", `OPRC_SERVER=$M oprc-pm apply -f plain.yml --wait 2>/dev/null; S=$M get deployments/plain .status.selected_envs`, "package/tools created\ndeployment/plain created\n[\"prod\"]"),
	ask("CrmClient::deploy, DeploymentUnit", `curl -s $C/units | jq -c 'map([.deployment_key,.package_name,.class_key,.target_env,.functions[0].provision_config.container_image])'`, `[["plain","tools","Hammer","prod","tools/hit:1"]]`),
	await("CrmClient::get_deployment_status", `U=$(S=$M get deployments/plain/units '.[0].id'); S=$M get deployment-status/$U '[.id=="'$U'",.status]'`, `[true,"Running"]`),
	await("CrmClient::get_deployment_record, DeploymentRecord", `S=$M get deployment-records/$U '[.package_name,.class_key,.target_environment,.cluster_name,.created_at]'`, `["tools","Hammer","prod","prod","2026-01-02T03:04:05Z"]`),
	await("DeploymentRecordStatus", `S=$M get deployment-records/$U '.status|[.condition,.phase,.message,.last_updated]'`, `["Running","ResourceProvisioning",null,"2026-01-02T03:04:05Z"]`),
	await("NfrCompliance", `S=$M get deployment-records/$U '.nfr_compliance|[.overall_status,.throughput_status,.latency_status]'`, `["Compliant","Compliant",null]`),
	await("ResourceReference", `S=$M get deployment-records/$U '.resource_refs|map([.kind,.name])'`, `[["Deployment","Hammer"]]`),
	await("CrmClient::list_deployment_records", `S=$M get deployment-records 'map(.id=="'$U'")'`, `[true]`),
	await("DeploymentRecordFilter: what fits", `for f in package_name=tools class_key=Hammer environment=prod cluster=prod status=Running limit=1 offset=0; do S=$M get "deployment-records?$f" length; done | jq -cs .`, `[1,1,1,1,1,1,1]`).
		but("CRMs are asked for a package; the rest is applied here, since not all of them do"),
	ask("DeploymentRecordFilter: what does not", `for f in package_name=x class_key=x environment=x cluster=spare status=Failed offset=1; do S=$M get "deployment-records?$f" length; done | jq -cs .`, `[0,0,0,0,0,0]`),
	ask("CrmClient::delete_deployment", `S=$M send DELETE 'deployments/plain?wait=50s' '' '$status'; curl -s $C/units | jq -c length`, "200\n0"),
	await("CrmClient: the paths that it calls", `curl -s $C/calls | jq -r 'map(split("?")[0])|unique[]'`, "DELETE /api/v1/deployments/{id}\nGET /api/v1/deployment-records\nGET /api/v1/deployment-records/{id}\nGET /api/v1/deployments/{id}\nGET /api/v1/health\nPOST /api/v1/deployments"),
	ask("CrmError::ClusterNotFound", `S=$M get clusters/none/health '[$status,.error]'`, `[404,"cluster \"none\" does not exist"]`),
	ask("CrmError::NoDefaultCluster", `get deployment-status/none '[$status,.error]'`, `[404,"no cluster knows a unit \"none\""]`).
		but("without a default cluster all are asked"),
	await("CrmError::RequestFailed", `S=$M get 'deployment-records/none?cluster=prod' '[$status,.error]'`, `[404,"cluster \"prod\" knows no unit \"none\""]`),
	ask("CrmError::ConfigurationError", `S=$M send POST clusters '{"name":"x","base_url":"nowhere"}' '[$status,.error]'`, `[400,"base_url: must begin with http:// or https://"]`),
}}

// strategies is what the specification says of several clusters.
var strategies = chapter{"Multi-cluster deployment strategies", []requirement{
	ask("Explicit cluster targeting", `S=$M send POST 'deployments?wait=50s' '{"key":"there","package_name":"tools","class_key":"Hammer","target_clusters":["spare"]}' '$status'; S=$M get deployments/there/units 'map([.cluster,.phase])'`, "200\n[[\"spare\",\"RUNNING\"]]"),
	ask("Environment-based mapping", `S=$M send POST 'deployments?wait=50s' '{"key":"live","package_name":"tools","class_key":"Hammer","target_envs":["production"],"failover":{"enabled":true,"backups":["spare"]}}' '$status'; S=$M get deployments/live/units 'map([.cluster,.phase])'`, "200\n[[\"prod\",\"RUNNING\"]]"),
	await("Load balancing: deployments that may run anywhere", `n=$((n+1)); S=$M send POST 'deployments?wait=50s' '{"key":"any-'$n'","package_name":"tools","class_key":"Hammer","placement":{"clusters":1}}' '$status'; S=$M get deployments 'map(select(.key|test("^any-")).status.selected_envs[0])|unique'`, "200\n[\"prod\",\"spare\"]"),
	ask("Affinity rules", `S=$M send POST 'deployments?dry_run=true' '{"key":"near","package_name":"tools","class_key":"Hammer","placement":{"clusters":1,"affinity":[{"deployment":"there","required":true}]}}' '.placed_on|map(.cluster)'`, `["spare"]`),
	ask("Creates per-cluster units, applies cluster-specific configuration", `S=$M send POST 'deployments?dry_run=true' '{"key":"own","package_name":"tools","class_key":"Hammer","target_envs":["prod","spare"],"env_overrides":{"spare":{"provision_config":{"cpu_limit":"500m","port":9090}}}}' '.units|map([.target_cluster,.functions[0].provision_config.cpu_limit,.functions[0].provision_config.port])'`, `[["prod",null,null],["spare","500m",9090]]`),
	await("Maintains cross-cluster state", `S=$M get deployment-records 'map(.cluster_name)|unique'`, `["prod","spare"]`),
	await("Periodic health checks", `A=${A:-$(S=$M get clusters/prod/health .last_seen)}; S=$M get clusters/prod/health '.last_seen>"'$A'"'`, `true`),
	ask("Circuit breaker pattern: a CRM goes down", `curl -s -X PUT $C/down/true`, `true`),
	await("Circuit breaker pattern: it is not called any more", `S=$M get clusters/prod/health '[.status,.circuit]'`, `["Unhealthy","open"]`),
	await("CrmError::ServiceUnavailable", `S=$M get 'deployment-records?cluster=prod' '[$status,.code]'`, `[503,"cluster_unavailable"]`),
	await("get_all_deployment_records: continue with other clusters", `S=$M get deployment-records '[$status,($headers["x-oprc-failed-clusters"][0]|test("^prod=")),(map(.cluster_name)|unique)]'`, `[200,true,["spare"]]`),
	ask("Automatic failover: redirects new deployments", `S=$M send POST 'deployments?wait=50s' '{"key":"later","package_name":"tools","class_key":"Hammer","placement":{"clusters":1}}' '$status'; S=$M get deployments/later/units 'map([.cluster,.phase])'`, "200\n[[\"spare\",\"RUNNING\"]]"),
	await("Failover: backup clusters", `S=$M get deployments/live/units 'map(select(.cluster=="spare")|.phase)'`, `["RUNNING"]`),
	ask("Recovery detection: the CRM is back", `curl -s -X PUT $C/down/false`, `false`),
	await("Recovery detection", `S=$M get clusters/prod/health '[.status,.circuit]'`, `["Healthy","closed"]`),
	await("Recovery detection: what failed over returns", `S=$M get deployments/live/units 'map([.cluster,.phase])'`, `[["prod","RUNNING"]]`),
	ask("Recovery mechanisms: a cluster loses a unit", `U=$(S=$M get deployments/live/units '.[0].id'); curl -s -X DELETE -H 'Authorization: Bearer of-prod' $C/api/v1/deployments/$U`, `{}`),
	await("Recovery mechanisms: it is deployed again", `curl -s $C/units | jq -c 'map(select(.deployment_key=="live").target_env)'`, `["prod"]`),
}}
