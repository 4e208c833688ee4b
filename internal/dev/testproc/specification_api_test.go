package testproc

// dataModels are those of section 2: messages, and the filters of lists. They begin with what most
// other rows are about.
var dataModels = chapter{"2 Data models", []requirement{
	ask("OPackage, OClass, OFunction in a file", `oprc-pm apply -f shop.yml --wait 2>/dev/null`, "package/base created\npackage/shop created\ndeployment/cart created\ndeployment/search created"),
	ask("OPackage, PackageMetadata", `get packages/shop '[.version,.dependencies,.metadata.author,.metadata.description,.metadata.tags]'`, `["1.2",["base"],"Ann","Carts",["retail"]]`),
	ask("OClass, StateSpecification", `get packages/shop '.classes[0]|[.key,.state_spec.key_specs[0].name,.state_spec.consistency_model,.state_spec.persistent,.state_spec.serialization_format]'`, `["Cart","id","STRONG",true,"json"]`),
	ask("FunctionBinding", `get packages/shop '.classes[0].function_bindings[0]|[.name,.function_key,.access_modifier,.stateless,.parameters]'`, `["add","Cart.add","PUBLIC",false,["what"]]`),
	ask("OFunction", `get packages/shop '.functions[0]|[.key,.function_type,.config.LOG]'`, `["Cart.add","CUSTOM","info"]`),
	ask("ResourceRequirements", `get packages/shop '.functions[0].provision_config|[.cpu_request,.memory_request,.cpu_limit,.memory_limit]'`, `["100m","64Mi","1","1Gi"]`),
	ask("OClassDeployment", `get deployments/cart '[.key,.package_name,.class_key,.target_envs]'`, `["cart","shop","Cart",["oaas-1"]]`),
	ask("NfrRequirements", `get deployments/cart '.nfr_requirements|[.availability,.min_throughput_rps,.cpu_utilization_target]'`, `[0.99,150,0.7]`),
	ask("DeploymentReplicas", `get deployments/search '.replicas|[.min,.max,.target]'; get deployments/search/plan '.units[0].functions[0].provision_config|[.min_scale,.max_scale]'`, "[1,4,2]\n[2,4]"),
	ask("PartitionInfo", `get deployments/cart '.odgm|[.collections,.partition_count,.replica_count]'`, `[["carts"],3,1]`).
		but("the partitions of a deployment's data grid; the replication factor is `replica_count`"),
	ask("Timestamp", `get packages/shop '.created_at|test("^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z$")'`, `true`),
	ask("StatusCode", `get 'deployments?status=3' 'map([.key,.condition])'`, `[["cart","RUNNING"],["search","RUNNING"]]`),
	ask("PackageFilter.name_pattern", `get 'packages?name_pattern=ho' 'map(.name)'`, `["shop"]`),
	ask("PackageFilter.disabled", `send POST packages '{"name":"old","disabled":true}' '$status'; get 'packages?disabled=true' 'map(.name)'`, "201\n[\"old\"]"),
	ask("PackageFilter.tags: one of them", `get 'packages?tags=none,retail' 'map(.name)'`, `["shop"]`),
	ask("PackageFilter.limit, offset", `get 'packages?limit=1&offset=2' 'map(.name)'`, `["shop"]`),
	ask("DeploymentFilter.package_name, class_key", `get 'deployments?package_name=shop&class_key=Cart' 'map(.key)'`, `["cart"]`),
	ask("DeploymentFilter.target_env", `get 'deployments?target_env=oaas-2' 'map(.key)'`, `["search"]`),
	ask("DeploymentFilter.status", `get 'deployments?status=DOWN' 'map(.key)'`, `[]`),
	ask("DeploymentFilter.limit, offset", `get 'deployments?limit=1&offset=1' 'map(.key)'`, `["search"]`),
}}

// services are those of section 4: what becomes of a package and a deployment that somebody sends.
var services = chapter{"4 Service layer", []requirement{
	ask("create_package: validate package structure", `send POST packages '{"name":"new","classes":[{"key":"A","function_bindings":[{"name":"f","function_key":"g","access_modifier":"PUBLIC"}]}]}' '[$status,.problems[0].path]'`, `[400,"classes[0].function_bindings[0].function_key"]`),
	ask("create_package: check dependencies", `send POST packages '{"name":"new","dependencies":["nowhere"]}' '[$status,.error]'`, `[400,"dependencies: package \"nowhere\" does not exist"]`),
	ask("create_package: store package", `oprc-pm apply -f new.yml 2>/dev/null`, "package/new created\ndeployment/a created"),
	ask("create_package: trigger deployments if configured", `send POST 'packages?apply_deployments=true' '{"name":"auto","classes":[{"key":"A"}],"deployments":[{"key":"b","package_name":"auto","class_key":"A","target_envs":["oaas-1"]}]}' '$status'; get deployments/b .class_key`, "201\nA").
		but("per request, or for all with `packages.apply_deployments`"),
	ask("update_package: migration", `sed s,search:1,search:2, shop.yml | oprc-pm apply --wait -f - 2>/dev/null; get deployments/search '[.revision,.condition]'`, "package/base unchanged\npackage/shop updated\ndeployment/cart unchanged\ndeployment/search rolls out the change of its package\n[2,\"RUNNING\"]"),
	ask("delete_package: check for dependent packages", `send DELETE packages/base '' '[$status,.error]'`, `[409,"package \"base\" is a dependency of shop"]`),
	ask("delete_package: cleanup deployments", `send DELETE packages/auto '' '$status'; send DELETE 'packages/auto?cascade=true' '' '$status'`, "409\n204").
		but("only when asked to: `?cascade=true` or `packages.delete_cascade`"),
	await("delete_package: remove package", `get packages/auto '$status'; get deployments/b '$status'`, "404\n404"),
	ask("deploy_class: calculate deployment requirements", `get deployments/cart/plan '.requirements|[.clusters,.availability,.min_scale]'`, `[1,0.99,2]`),
	ask("deploy_class: units for each environment and cluster", `send POST 'deployments?wait=50s' '{"key":"both","package_name":"shop","class_key":"Search","target_envs":["oaas-1","oaas-2"]}' '$status'; get deployments/both/units 'map([.cluster,.phase])'`, "200\n[[\"oaas-1\",\"RUNNING\"],[\"oaas-2\",\"RUNNING\"]]"),
	await("deploy_class: send to the CRM of the target cluster", `get deployment-records 'map(select(.class_key=="Cart")|[.cluster_name,.status.condition])'`, `[["oaas-1","Running"]]`),
	ask("deploy_class: update deployment state", `get deployments/both '[.condition,.status.selected_envs]'`, `["RUNNING",["oaas-1","oaas-2"]]`),
	ask("calculate_requirements: replica counts by availability", `send POST 'deployments?dry_run=true' '{"key":"sure","package_name":"shop","class_key":"Search","nfr_requirements":{"availability":0.9999}}' '.requirements.clusters'`, `2`).
		but("in as many clusters as it takes; replicas within one follow the throughput"),
	ask("calculate_requirements: resource allocations", `get deployments/cart/plan '.units[0].functions[0].provision_config|[.cpu_request,.memory_limit,.min_scale,.max_scale]'`, `["100m","1Gi",2,5]`),
	ask("calculate_requirements: validate environment constraints", `send POST 'deployments?dry_run=true' '{"key":"far","package_name":"shop","class_key":"Search","target_envs":["moon"]}' '[.reason,.message]'`, `["UnknownEnvironment","no cluster and no environment has the name moon"]`),
}}

// api is section 5: its list of endpoints, and what its handlers answer.
var api = chapter{"5 API layer", []requirement{
	ask("POST /api/v1/packages", `send POST packages '{"name":"tools"}' '[$status,.id,.status]'`, `[201,"tools","created"]`).
		but("status 201, not 200"),
	ask("GET /api/v1/packages", `get packages 'map(.name)'`, `["base","new","old","shop","tools"]`),
	ask("GET /api/v1/packages/{name}", `get packages/tools '[$status,.name]'`, `[200,"tools"]`),
	ask("DELETE /api/v1/packages/{name}", `send DELETE packages/tools '' '$status'; get packages/tools '$status'`, "204\n404"),
	ask("POST /api/v1/deployments", `send POST 'deployments?wait=50s' '{"key":"find","package_name":"shop","class_key":"Search","target_envs":["oaas-1","oaas-2"]}' '[$status,.id,.status]'`, `[200,"find","running"]`).
		but("it was waited for; else the status is `created`"),
	ask("GET /api/v1/deployments", `get deployments 'map(.key)'`, `["a","both","cart","find","search"]`),
	await("GET /api/v1/deployment-records", `get deployment-records 'map(.cluster_name)|unique'`, `["oaas-1","oaas-2"]`),
	await("GET /api/v1/deployment-records?cluster=…", `get 'deployment-records?cluster=oaas-2' 'map(.cluster_name)|unique'`, `["oaas-2"]`),
	await("GET /api/v1/deployment-records/{id}", `U=$(get deployments/cart/units '.[0].id'); get deployment-records/$U '[.class_key,.cluster_name]'`, `["Cart","oaas-1"]`),
	await("GET /api/v1/deployment-records/{id}?cluster=…", `get "deployment-records/$U?cluster=oaas-1" .cluster_name; get "deployment-records/$U?cluster=oaas-2" '$status'`, "oaas-1\n404"),
	await("GET /api/v1/deployment-status/{id}", `get deployment-status/$U .status`, `Running`).
		but("all clusters are asked, not the default one alone"),
	await("GET /api/v1/deployment-status/{id}?cluster=…", `get "deployment-status/$U?cluster=oaas-1" .status; get "deployment-status/$U?cluster=oaas-2" '$status'`, "Running\n404"),
	ask("DELETE /api/v1/deployments/{id}?cluster=…", `send DELETE 'deployments/find?cluster=oaas-2' '' '[$status,.message,.id,.cluster]'; get deployments/find .target_envs`, "[200,\"Deployment deleted from cluster oaas-2\",\"find\",\"oaas-2\"]\n[\"oaas-1\"]"),
	ask("DELETE /api/v1/deployments/{id}: cluster required", `send DELETE deployments/find '' '[$status,.message]'`, `[200,"Deployment deleted across environments"]`).
		but("without a cluster it is deleted everywhere, as the platform's own clients expect"),
	await("GET /api/v1/clusters", `get clusters 'map([.name,.health.status])'`, `[["oaas-1","Healthy"],["oaas-2","Healthy"]]`),
	await("GET /api/v1/clusters/{name}/health", `get clusters/oaas-1/health '[.cluster_name,.status,.node_count,.ready_nodes]'`, `["oaas-1","Healthy",3,3]`),
	ask("GET /api/v1/classes", `get classes 'map(.key)'`, `["new.A","shop.Cart","shop.Search"]`).but("keys begin with the package"),
	ask("GET /api/v1/functions", `get functions 'map(.key)'`, `["Cart.add","Search.find"]`),
	ask("ApiError::NotFound", `get packages/none '[$status,.code,.error]'`, `[404,"not_found","package \"none\" does not exist"]`),
	ask("ApiError::BadRequest", `send POST packages '{"name":' '[$status,.code]'`, `[400,"invalid"]`),
	await("middleware::logging", `H='X-Request-Id: ask-1' S=$M get packages '$status'; jq -cs 'map(select(.request_id=="ask-1"))[0]|[.route,.status]' < $L`, "200\n[\"listPackages\",200]"),
	ask("middleware::metrics", `curl -s $S/metrics | jq -Rs 'test("\noprc_http_requests_total{route=\"getPackage\",code=\"2xx\"} [1-9]")'`, `true`),
}}
