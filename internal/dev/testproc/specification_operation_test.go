package testproc

// configuration is section 7 with the examples of "Deployment considerations". default.yaml is the
// specification's own file.
var configuration = chapter{"7 Configuration management", []requirement{
	ask("AppConfig, ServerConfig", `ETCD_PASSWORD=p CRM_PROD_EAST_TOKEN=e CRM_PROD_WEST_TOKEN=w oprc-pm server --config default.yaml --print-config > settings; yq -c '.server|[.http_addr,.workers]' < settings`, `["0.0.0.0:8080",4]`),
	ask("StorageConfig, EtcdConfig", `yq -c '.storage|[.type,.etcd.endpoints[0],.etcd.key_prefix,.etcd.username,.etcd.timeout]' < settings`, `["etcd","etcd-1:2379","/oaas/pm","oaas-pm","30s"]`),
	ask("EtcdTlsConfig", `yq -c '.storage.etcd.tls|[.ca_cert_path,.client_cert_path,.client_key_path,.insecure]' < settings`, `["/etc/ssl/etcd/ca.pem","/etc/ssl/etcd/client.pem","/etc/ssl/etcd/client-key.pem",false]`),
	ask("CrmManagerConfig", `yq -c '.crm|[.default_cluster,.health_check_interval,(.clusters|keys)]' < settings`, `["production-east","30s",["production-east","production-west","staging"]]`),
	ask("CrmClientConfig", `yq -c '.crm.clusters.staging|[.cluster_name,.base_url,.timeout,.retry_attempts]' < settings`, `["staging","http://crm-staging:8081","15s",2]`),
	ask("AuthConfig, TlsConfig", `yq -c '.crm.clusters["production-east"]|[.authentication.auth_type,.tls.enabled,.tls.ca_cert_path,.tls.insecure]' < settings`, `["bearer",true,"/etc/ssl/crm/ca.pem",false]`).
		but("`https://` is what turns TLS on; where a file says `enabled` and `http://`, the token is not sent"),
	await("AuthType: Bearer, Basic, Certificate", `S=$M get clusters 'map([.name,.health.status])'`, `[["prod","Healthy"],["safe","Healthy"],["spare","Healthy"]]`),
	await("AuthType: None", `S=$E get clusters/staging/health .status`, `Healthy`),
	ask("CircuitBreakerConfig", `yq -c '.crm.circuit_breaker|[.failure_threshold,.timeout,.retry_timeout]' < settings`, `[5,"1m0s","5m0s"]`),
	ask("ObservabilityConfig", `yq -c '.observability|[.log_level,.metrics_port,.jaeger_endpoint]' < settings`, `["info",9090,"http://jaeger:14268/api/traces"]`).
		but("traces go to that host by OTLP, port 4318, which Jaeger takes"),
	ask("Environment variables: server, log", `SERVER_PORT=8081 LOG_LEVEL=debug oprc-pm server --print-config | yq -c '[.server.http_addr,.observability.log_level]'`, `["0.0.0.0:8081","debug"]`),
	ask("Environment variables: etcd", `ETCD_ENDPOINTS=e1:2379,e2:2379 ETCD_USERNAME=u ETCD_PASSWORD=p ETCD_KEY_PREFIX=/k ETCD_CA_CERT_PATH=ca ETCD_CLIENT_CERT_PATH=cert ETCD_CLIENT_KEY_PATH=key oprc-pm server --print-config | yq -c '.storage.etcd|[.endpoints,.username,.key_prefix,.tls.ca_cert_path,.tls.client_cert_path,.tls.client_key_path]'`, `[["e1:2379","e2:2379"],"u","/k","ca","cert","key"]`),
	ask("Environment variables: CRMs, over the file", `ETCD_PASSWORD=p CRM_PROD_EAST_TOKEN=e CRM_PROD_WEST_TOKEN=w CRM_DEFAULT_CLUSTER=staging CRM_PROD_WEST_URL=https://west:1 oprc-pm server --config default.yaml --print-config | yq -c '.crm|[.default_cluster,.clusters["production-west"].base_url]'`, `["staging","https://west:1"]`),
	ask("Environment variables: the secret of a file is missing", `oprc-pm server --config default.yaml --print-config 2>&1 | jq -Rs 'test("ETCD_PASSWORD")'`, `true`),
	ask("config/development.yaml, production.yaml", `for p in development production; do oprc-pm server --profile $p --join n2 --print-config | yq -c '[.storage.type,.observability.log_level,.observability.log_format]'; done`, "[\"raft\",\"debug\",\"text\"]\n[\"raft\",\"info\",\"json\"]").but("`--profile`: the program has them in it"),
	ask("YAML/TOML-based configuration", `printf '[server]\nport = 8082\n' > pm.toml; oprc-pm server --config pm.toml --print-config | yq -r .server.http_addr`, `0.0.0.0:8082`),
	ask("Configuration: validation", `printf 'server: {port: many}\n' > bad.yaml; oprc-pm server --config bad.yaml; echo $?`, "error: the configuration cannot be read:\n  bad.yaml: line 1: server.port: \"many\" is not a port (0 to 65535)\n2"),
}}

// implementation is what the plan of the phases wants beyond the sections.
var implementation = chapter{"Implementation plan", []requirement{
	ask("CRD generation: k8s/crds", `for f in $TOP/deploy/crds/templates/*.yaml; do yq -r .spec.names.kind < $f; done`, "OClassDeployment\nOCluster\nOPackage").
		but("no ORuntimeState: nobody asks for one, it is what clusters report"),
	ask("CRD generation: validation schemas, OpenAPI", `yq -c '.spec.versions[0].schema.openAPIV3Schema.properties.spec|[.required,.properties.functions.type]' < $TOP/deploy/crds/templates/opackages.yaml`, `[["name"],"array"]`),
	ask("generate-crds.sh", `make --no-print-directory -nC $TOP crds | jq -Rs 'test("run -trimpath ./schemas ")'`, `true`).but("`make crds`"),
	ask("validate-crds.sh", `make --no-print-directory -nC $TOP crds-check | jq -Rs 'test("./schemas -check ")'`, `true`).but("`make crds-check`"),
	ask("deploy-crds.sh", `make --no-print-directory -nC $TOP crds-deploy | jq -Rs 'test("\nkubectl apply --server-side -f deploy/crds/templates\n")'`, `true`).but("`make crds-deploy`"),
	await("Runtime state tracking: RuntimeState", `get runtime-states 'map(select(.deployment_id=="cart")|[.class_key,.status,.health])'`, `[["shop.Cart","RUNNING","HEALTHY"]]`),
	ask("Runtime state tracking: RuntimeMetrics", `get runtime-states 'map(select(.deployment_id=="cart").metrics|keys)'`, `[["average_latency","cpu_usage","error_count","memory_usage","request_count"]]`),
}}

// security is asked of a node that wants to know its callers.
var security = chapter{"Security considerations", []requirement{
	ask("Input validation", `for p in '{"name":"a b"}' '{"name":"v","classes":[{"key":"A"},{"key":"A"}]}' '{"name":"v","functions":[{"key":"f","function_type":"CUSTOM","provision_config":{"cpu_request":"lots"}}]}'; do send POST packages "$p" '[$status,.problems[0].path]'; done`, "[400,\"name\"]\n[400,\"classes[1].key\"]\n[400,\"functions[0].provision_config.cpu_request\"]"),
	ask("Authentication: nobody without a token", `S=$X get packages '[$status,.code]'`, `[401,"unauthenticated"]`),
	ask("Authentication: JWT-based", `S=$X H=@ben get packages '$status'; S=$X H=@late get packages '[$status,.code]'`, "200\n[401,\"unauthenticated\"]"),
	ask("Authorization: role-based access control", `for who in ben cid ann; do S=$X H=@$who send POST packages '{"name":"of-'$who'","classes":[{"key":"A"}]}' '$status'; S=$X H=@$who send POST deployments '{"key":"of-'$who'","package_name":"of-'$who'","class_key":"A"}' '$status'; S=$X H=@$who get access/tokens '$status'; done | jq -cs .`, `[403,403,403,201,200,403,201,200,200]`),
	await("Audit logging: package and deployment operations", `cat audit/*.jsonl | jq -c 'select(.name=="of-cid")|[.event,.principal,.route,.status]'`, "[\"change\",\"corp:cid\",\"createPackage\",201]\n[\"change\",\"corp:cid\",\"postDeployment\",200]"),
	await("Rate limiting", `for n in 1 2 3 4 5 6 7 8 9; do S=$X H=@cid send PUT packages/of-cid '{"name":"of-cid"}' '$status'; done | jq -cs 'any(.==429)'`, `true`),
	await("etcd security: TLS, client certificates, RBAC", `curl -s $E/health | jq -c '[.status,.storage.details.etcd[0].reachable]'`, `["healthy",true]`),
}}

// observability is what people watch the program by.
var observability = chapter{"Monitoring & observability", []requirement{
	ask("Metrics: Prometheus-compatible", `curl -s $S/metrics | jq -Rcs '[test("# HELP oprc_"),test("# TYPE oprc_[a-z_]+ counter"),test("\noprc_http_connections_open [0-9]")]'`, `[true,true,true]`),
	await("Logging: structured JSON with correlation IDs", `H='X-Request-Id: ask-2' S=$M get packages/tools '$headers["x-request-id"][0]'; jq -cs 'map(select(.request_id=="ask-2"))[0]|[.level,.msg,.path]' < $L`, "ask-2\n[\"DEBUG\",\"request\",\"/api/v1/packages/tools\"]").
		but("`log_format: json`; text is the default"),
	ask("Tracing: distributed tracing for request flows", `H='traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01' S=$M get packages '$headers.traceresponse[0][:35]'`, `00-0af7651916cd43dd8448eb211c80319c`),
	await("Tracing: the collector has it", `curl -s $M/metrics | jq -Rs 'test("\noprc_trace_spans_total{result=\"sent\"} [1-9]")'`, `true`),
	await("Health checks: Kubernetes-compatible", `for p in livez readyz health; do curl -s -w ' %{http_code}' $S/$p | jq -cs '.[1]'; done | jq -cs .`, `[200,200,200]`),
}}
