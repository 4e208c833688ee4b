package testproc

// storageLayer is section 3, asked of nodes over etcd.
var storageLayer = chapter{"3 Storage layer", []requirement{
	ask("store_package, get_package", `S=$E send POST packages '{"name":"shop","version":"1","classes":[{"key":"A"}]}' '$status'; S=$E get packages/shop .version`, "201\n1"),
	ask("list_packages", `S=$E get 'packages?name_pattern=ho' 'map(.name)'; S=$E get 'packages?disabled=true' length`, "[\"shop\"]\n0"),
	ask("store_deployment, get_deployment", `S=$E send POST deployments '{"key":"cart","package_name":"shop","class_key":"A","target_envs":["staging"]}' '$status'; S=$E get deployments/cart .class_key`, "200\nA"),
	ask("list_deployments", `S=$E get 'deployments?target_env=staging' 'map(.key)'`, `["cart"]`),
	ask("update_runtime_state, get_runtime_state", `S=$E send PUT runtime-states/r '{"key":"r","class_key":"A","deployment_id":"cart","status":"RUNNING","health":"HEALTHY","metrics":{"cpu_usage":0.5}}' '$status'; S=$E get runtime-states/r '[.status,.health,.metrics.cpu_usage]'`, "201\n[\"RUNNING\",\"HEALTHY\",0.5]"),
	ask("EtcdStorage::package_key", `etcdctl get --print-value-only /oaas/pm/packages/shop | jq -c '[.name,.version]'`, `["shop","1"]`),
	ask("EtcdStorage::deployment_key", `etcdctl get --print-value-only /oaas/pm/deployments/cart | jq -c '[.key,.package_name]'`, `["cart","shop"]`),
	ask("EtcdStorage::runtime_state_key", `etcdctl get --print-value-only /oaas/pm/runtime_states/r | jq -c '[.key,.deployment_id]'`, `["r","cart"]`),
	ask("delete_package", `S=$E send POST packages '{"name":"gone"}' '$status'; S=$E send DELETE packages/gone '' '$status'; etcdctl get --print-value-only /oaas/pm/packages/gone`, "201\n204"),
	await("EtcdConfig: endpoints, username, password, tls", `curl -s $E/health | jq -c '.storage.details.etcd|map(.reachable)'`, `[true]`),
	ask("StorageType: Etcd, Memory", `for t in Etcd Memory; do STORAGE_TYPE=$t oprc-pm server --print-config | yq -r .storage.type; done`, "etcd\nmemory"),
	ask("Why etcd: multi-instance deployment, consistency", `S=$E send POST packages '{"name":"seen"}' '$status'; S=$E2 get packages/seen .name`, "201\nseen"),
	await("Why etcd: watch API", `S=$E2 get 'packages/seen?consistency=stale' .name`, `seen`),
	await("Why etcd: leader election", `S=$E2 get members 'map(.role)|sort'`, `["follower","leader"]`),
	ask("etcd best practices: backup", `oprc-pm cluster snapshot save pm.backup --server $E > log; oprc-pm cluster snapshot inspect pm.backup -o json | jq -c '[.driver,.documents.package,.documents.deployment]'`, `["etcd",2,1]`).
		but("of what the program holds, in a file for any storage; `etcdctl snapshot save` works as well"),
	ask("etcd best practices: metrics", `curl -s $E/metrics | jq -Rcs '[scan("\noprc_etcd_(server_reachable|server_database_size_bytes|commit_seconds_count)")[]]|unique'`, `["commit_seconds_count","server_database_size_bytes","server_reachable"]`),
	ask("etcd best practices: alerts", `yq -c '[.groups[].rules[].alert|select(test("Etcd|LeaderCh|SlowW"))]' < $TOP/deploy/monitoring/alerts.yaml`, `["OprcLeaderChanges","OprcEtcdSilent","OprcEtcdShort","OprcEtcdAlarm","OprcSlowWrites"]`),
	ask("etcd best practices: dashboards", `jq -c '[.title,(.panels|length>5)]' < $TOP/deploy/monitoring/etcd.json`, `["oprc-pm: etcd",true]`),
}}
