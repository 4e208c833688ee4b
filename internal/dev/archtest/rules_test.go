package archtest

// This file is the table: everything a reader has to know, or to change, about
// what may stand where. The checkers in the other files only read it.

// A room is one package, or with a trailing "/..." a package and all below it.
// Where several rooms match a package, the longest path wins.
type room struct {
	path string
	// about says in a few words what lives here.
	about string
	// mayImport lists the packages of this module that production code of the
	// room may import, in the notation of path; "*" means every package.
	mayImport []string
	// testsMayImport is added to mayImport and testSupport for _test.go files.
	testsMayImport []string
}

// rooms says who may import whom. A package without a room is an error: a new
// package needs a row here, and so a reason.
var rooms = []room{
	{path: "cmd/oprc-pm", about: "the process and the tree of commands; the end-to-end tests of all commands", mayImport: []string{"cmd/oprc-pm/internal/..."}, testsMayImport: []string{"*"}},
	{path: "cmd/oprc-pm/internal/aside", about: "runs this binary as a low-priority child with limits"},
	{path: "cmd/oprc-pm/internal/cli", about: "what all commands share: input and output, exit codes, common flags, the client, tables", mayImport: []string{"internal/classes/modules", "internal/manifest/export", "cluster/datadir", "deploy/config", "internal/auth/ownersocket", "internal/auth/secretfile", "internal/client", "internal/config", "internal/manifest", "internal/namedfile", "internal/shell", "model", "storage", "internal/observe/diagnosis"}},
	{path: "cmd/oprc-pm/internal/revisiontext", about: "what commands say about revisions and their rollouts", mayImport: []string{"internal/shell", "cmd/oprc-pm/internal/cli", "internal/client", "model"}},
	{path: "cmd/oprc-pm/internal/sitetext", about: "what get and describe say about a site", mayImport: []string{"cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/revisiontext", "internal/client", "internal/shell", "model"}},
	{path: "cmd/oprc-pm/internal/many", about: "the flags that name many clusters, and the work on each of them", mayImport: []string{"cmd/oprc-pm/internal/cli", "internal/client", "model"}},
	{path: "cmd/oprc-pm/internal/jsonpath", about: "get -o jsonpath", mayImport: []string{"cmd/oprc-pm/internal/cli"}},
	{path: "cmd/oprc-pm/internal/plantable", about: "the table that plan prints", mayImport: []string{"cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/revisiontext", "crm/plan", "internal/client/plans", "model"}},
	{path: "cmd/oprc-pm/internal/show", about: "get, describe and completion; the kinds and their columns", mayImport: []string{"cmd/oprc-pm/internal/jsonpath", "cmd/oprc-pm/internal/revisiontext", "internal/shell", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/sitetext", "internal/client", "internal/client/plans", "internal/manifest", "internal/wait", "model", "storage"}},
	{path: "cmd/oprc-pm/internal/tree", about: "tree: what runs for a deployment or a package", mayImport: []string{"cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "internal/client", "model"}},
	{path: "cmd/oprc-pm/internal/progress", about: "what --wait does: it follows rollouts, drains and the health of clusters", mayImport: []string{"cmd/oprc-pm/internal/revisiontext", "internal/shell", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "crm/plan", "internal/client", "internal/client/plans", "internal/wait", "model", "storage"}},
	{path: "cmd/oprc-pm/internal/apply", about: "apply, diff, plan and import; reads the files of users", mayImport: []string{"cmd/oprc-pm/internal/plantable", "cmd/oprc-pm/internal/aside", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/progress", "cmd/oprc-pm/internal/show", "crm/plan", "internal/classes/modules", "internal/client", "internal/client/plans", "internal/manifest/export", "internal/manifest", "internal/namedfile", "internal/rehearse", "model", "storage", "storage/backup"}},
	{path: "cmd/oprc-pm/internal/explain", about: "explain", mayImport: []string{"cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "internal/manifest"}},
	{path: "cmd/oprc-pm/internal/remove", about: "delete", mayImport: []string{"internal/manifest", "cmd/oprc-pm/internal/apply", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/progress", "cmd/oprc-pm/internal/show", "internal/client", "internal/client/plans", "model", "storage"}},
	{path: "cmd/oprc-pm/internal/operate", about: "create, clusters, rollout, cordon, drain and rehearse", mayImport: []string{"internal/auth/identity", "internal/auth/secretfile", "cmd/oprc-pm/internal/sitetext", "cmd/oprc-pm/internal/revisiontext", "cmd/oprc-pm/internal/many", "internal/manifest", "internal/shell", "internal/client/plans", "internal/edge/agent", "cmd/oprc-pm/internal/apply", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/progress", "cmd/oprc-pm/internal/show", "crm", "crm/kube", "crm/plan", "internal/auth/secretfile", "internal/client", "internal/manifest/export", "internal/node", "internal/rehearse", "internal/wait", "model"}},
	{path: "cmd/oprc-pm/internal/calls", about: "invoke and logs", mayImport: []string{"cmd/oprc-pm/internal/many", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "internal/client", "internal/wait", "model"}},
	{path: "cmd/oprc-pm/internal/objects", about: "objects", mayImport: []string{"internal/objects/sheet", "cmd/oprc-pm/internal/revisiontext", "cmd/oprc-pm/internal/many", "cmd/oprc-pm/internal/sitetext", "internal/shell", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "internal/objects", "internal/client", "internal/namedfile", "internal/wait", "model"}},
	{path: "cmd/oprc-pm/internal/access", about: "access, token, login, context and project", mayImport: []string{"cmd/oprc-pm/internal/cli", "internal/auth/identity", "internal/auth/issuers", "internal/auth/secretfile", "internal/client", "internal/config", "internal/namedfile", "internal/shell", "model"}},
	{path: "cmd/oprc-pm/internal/certs", about: "tls: certificates and keys", mayImport: []string{"cmd/oprc-pm/internal/cli", "crm/kube", "internal/auth/pki", "internal/auth/secretfile", "internal/config", "model"}},
	{path: "cmd/oprc-pm/internal/admin", about: "cluster, check, export, audit, debug and webhook: the control plane itself", mayImport: []string{"cluster/datadir", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "crm/kube", "fsm", "internal/classes/modules", "internal/client", "internal/config", "internal/manifest/export", "internal/namedfile", "internal/node", "internal/node/statebackup", "internal/observe/audit", "internal/observe/diagnosis", "model", "storage", "storage/backup", "storage/etcd"}},
	{path: "cmd/oprc-pm/internal/devshops", about: "the simulated shops of dev --sites", mayImport: []string{"internal/objects/sheet", "cmd/oprc-pm/internal/cli", "internal/edge/agent", "crm/kube", "internal/sim", "deploy/examples", "internal/client", "internal/node", "internal/wait", "model"}},
	{path: "cmd/oprc-pm/internal/serve", about: "server, dev, agent, gitops and crm-sim: the commands that keep running", mayImport: []string{"internal/client/pings", "cmd/oprc-pm/internal/devshops", "internal/edge/agent", "internal/edge/guard", "internal/edge/tunnel", "internal/classes/modules", "cluster/datadir", "cmd/oprc-pm/internal/apply", "cmd/oprc-pm/internal/aside", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/progress", "crm/kube", "internal/sim", "deploy/config", "deploy/examples", "httpapi", "internal/auth/secretfile", "internal/client", "internal/config", "internal/gitops", "internal/namedfile", "internal/node", "internal/shell", "internal/wait", "model", "storage/etcd"}},
	{path: "cmd/oprc-pm/internal/takeover", about: "takeover: from the platform's own package manager, and back", mayImport: []string{"cmd/oprc-pm/internal/cli", "crm", "crm/unitphase", "fsm", "internal/classes/modules", "internal/client", "internal/config", "internal/node", "model", "storage", "storage/etcd"}},
	{path: "cmd/oprc-pm/internal/benchcmd", about: "bench: the flags of the load harness", mayImport: []string{"bench", "bench/suite", "cmd/oprc-pm/internal/cli", "internal/config", "internal/namedfile"}},
	{path: "internal/node", about: "a node assembled from its settings: ports, store, log, reload, and the order of start and shutdown", mayImport: []string{"internal/config/ownaddr", "internal/objects/publications", "crm/health", "internal/objects/backup", "internal/objects/restore", "crm/lag", "crm/plan", "crm/kube", "internal/edge/hub", "cluster", "cluster/datadir", "crm", "crm/control", "crm/drift", "crm/inventory", "crm/relay", "fsm", "httpapi", "internal/observe/audit", "internal/destination", "internal/node/statebackup", "internal/config", "internal/observe/diagnosis", "internal/auth/identity", "internal/auth/issuers", "internal/classes/modules", "internal/auth/ownersocket", "internal/auth/pki", "internal/auth/secretfile", "internal/shell", "internal/observe/tracing", "internal/observe/trend", "internal/wait", "internal/node/webhooks", "model", "storage", "storage/etcd", "storage/memory", "internal/objects/grids"}},
	{path: "deploy/examples", about: "the example that the program has with it"},
	{path: "deploy/examples/checkout/tills", about: "sells at the example checkout, and audits its books"},
	{path: "model", about: "the vocabulary: types, defaults, validation, JSON and YAML; no I/O, clock or randomness", mayImport: []string{"internal/shell", "model/internal/decode"}},
	{path: "model/internal/decode", about: "the syntax of JSON and YAML, without any type of the model"},
	{path: "storage", about: "the contracts `Tx` and `Store`, commands as data, events, the key space, documents", mayImport: []string{"model"}},
	{path: "storage/bolt", about: "the driver under the FSM: one bbolt file that knows its applied index", mayImport: []string{"storage/dirsync", "storage", "model"}},
	{path: "storage/memory", about: "the driver for tests and throw-away nodes", mayImport: []string{"storage", "model"}},
	{path: "storage/backup", about: "the file that a backup is, and how a store is saved to and restored from one", mayImport: []string{"storage", "model"}},
	{path: "storage/etcd", about: "the driver over a shared etcd: a copy in memory, writes in order by one head key", mayImport: []string{"internal/observe/telemetry", "internal/observe/tracing", "model", "storage", "storage/memory", "internal/wait"}, testsMayImport: []string{"storage/backup"}},
	{path: "storage/storagetest", about: "the conformance suite that every driver passes", mayImport: []string{"storage", "storage/backup", "model"}},
	{path: "fsm", about: "the rules of the commands, their encoding, and the `raft.FSM` around them", mayImport: []string{"model", "storage", "storage/overlay", "storage/bolt", "storage/backup"}},
	{path: "cluster", about: "the Raft node: membership, forwarding, read index, leadership, bootstrap", mayImport: []string{"internal/config/ownaddr", "internal/observe/telemetry", "cluster/datadir", "fsm", "storage", "storage/bolt", "model", "internal/config", "cluster/internal/liblog", "internal/auth/pki", "internal/auth/secretfile", "internal/observe/tracing", "internal/wait", "cluster/raftfix"}},
	{path: "cluster/raftfix", about: "workarounds for faults of hashicorp/raft"},
	{path: "cluster/datadir", about: "what a node keeps on disk, and what is done with it while the node is stopped", mayImport: []string{"fsm", "storage", "storage/bolt", "cluster/internal/liblog", "internal/shell"}, testsMayImport: []string{"cluster"}},
	{path: "crm", about: "the way to the CRMs: the contract of a client, HTTP and gRPC, TLS, credentials, the fleet", mayImport: []string{"internal/client/pings", "internal/edge/tunnel", "internal/observe/telemetry", "model", "crm/crmpb", "crm/kube", "crm/unitphase", "internal/auth/secretfile", "internal/wait"}, testsMayImport: []string{"internal/sim", "crm/plan"}},
	{path: "crm/crmpb", about: "the messages and services of the gRPC CRM, generated from `crm/proto`"},
	{path: "crm/kube", about: "the namespace in which a platform's CRM makes its units: changing them in place, seeing their pods and objects", mayImport: []string{"crm/gridwire", "internal/edge/tunnel", "model", "internal/wait", "internal/shell"}, testsMayImport: []string{"internal/sim", "crm/crmpb"}},
	{path: "crm/gridwire", about: "the protobuf form of a data grid's objects", mayImport: []string{"model"}},
	{path: "internal/edge/tunnel", about: "the protocol between a site's agent and the nodes", mayImport: []string{"model", "internal/wait"}},
	{path: "internal/edge/hub", about: "the nodes' side of the tunnels: admission, limits, and the way from node to node", mayImport: []string{"model", "storage", "internal/edge/tunnel", "internal/wait"}},
	{path: "internal/edge/agent", about: "what runs at a site: a pipe to its CRM and Kubernetes, and a cache of modules", mayImport: []string{"model", "internal/edge/guard", "crm/kube", "internal/edge/tunnel", "internal/classes/modules", "internal/namedfile", "internal/wait"}, testsMayImport: []string{"internal/sim"}},
	{path: "internal/edge/guard", about: "what runs beside a data grid on a volume: it makes writes reach the disk, and notices a full one", mayImport: []string{"crm/kube", "internal/objects", "internal/objects/guarded", "internal/objects/shardfiles", "internal/objects/fjall", "model", "internal/edge/tunnel", "internal/wait"}},
	{path: "crm/plan", about: "the pure planner: requirements, placement, units, why here and why not there", mayImport: []string{"model"}},
	{path: "crm/rollout", about: "which revision each cluster is due, and why a rollout waits; pure", mayImport: []string{"model", "crm/plan"}},
	{path: "crm/inventory", about: "each node's view of clusters, their health and their units, kept up by a watch", mayImport: []string{"model", "storage", "crm/plan", "internal/wait"}, testsMayImport: []string{"cluster"}},
	{path: "crm/lag", about: "how long this process was ready to run, but did not", mayImport: []string{"internal/wait"}},
	{path: "crm/health", about: "the leader's probes, circuit breakers and what they make of a cluster", mayImport: []string{"crm/kube", "internal/edge/tunnel", "internal/observe/telemetry", "model", "storage", "crm", "crm/inventory", "internal/wait"}, testsMayImport: []string{"internal/sim"}},
	{path: "crm/unitphase", about: "from the facts of a unit to its phase, reason and next steps; pure", mayImport: []string{"model", "crm/kube"}},
	{path: "crm/status", about: "the status and the events of a deployment; pure", mayImport: []string{"model", "storage", "crm/plan", "crm/rollout", "internal/shell"}},
	{path: "crm/inspection", about: "the leader's watches of clusters, and whether gateways reach units and units would start offline", mayImport: []string{"model", "storage", "crm", "crm/kube", "crm/unitphase", "internal/wait"}},
	{path: "crm/dispatch/queue", about: "which deployment is reconciled next, and which call goes first", mayImport: []string{"internal/wait"}},
	{path: "crm/dispatch/decision", about: "the records, the status and the calls that a deployment needs; pure", mayImport: []string{"model", "storage", "crm", "crm/kube", "crm/plan", "crm/rollout", "crm/status", "crm/unitphase", "internal/shell", "internal/observe/tracing"}},
	{path: "crm/dispatch/schedule", about: "when a unit is next called, and why it waits; pure", mayImport: []string{"model", "crm", "crm/plan", "crm/dispatch/decision"}, testsMayImport: []string{"crm/unitphase"}},
	{path: "crm/dispatch/copies", about: "compares the objects of data grids in different clusters", mayImport: []string{"model", "storage", "crm", "crm/kube", "internal/wait"}},
	{path: "crm/dispatch", about: "the reconcile loop: make the clusters run the revision that each is due", mayImport: []string{"crm/dispatch/...", "crm/inspection", "crm/rollout", "crm/status", "model", "storage", "crm", "crm/kube", "crm/unitphase", "crm/plan", "crm/inventory", "internal/shell", "internal/wait", "internal/observe/tracing"}, testsMayImport: []string{"internal/sim/platform", "internal/sim", "crm/health"}},
	{path: "crm/failover", about: "moving deployments off lost and drained clusters, with a brake", mayImport: []string{"model", "storage", "crm", "crm/inventory", "crm/plan", "internal/wait"}},
	{path: "crm/drift", about: "what CRMs hold against what is recorded: lost, changed and unknown units", mayImport: []string{"internal/observe/telemetry", "model", "storage", "crm", "crm/unitphase", "crm/inventory", "internal/wait"}, testsMayImport: []string{"internal/sim"}},
	{path: "crm/runtimes", about: "how units are and what they do, written as runtime states", mayImport: []string{"model", "storage", "crm/inventory", "internal/wait"}},
	{path: "crm/control", about: "what a leader run consists of", mayImport: []string{"model", "storage", "crm", "crm/plan", "crm/inventory", "crm/health", "crm/dispatch", "crm/failover", "crm/drift", "crm/runtimes", "crm/lag", "internal/wait", "internal/observe/tracing"}, testsMayImport: []string{"internal/sim"}},
	{path: "crm/relay", about: "passes the requests of the API on to clusters: queries, calls, objects, logs, restarts", mayImport: []string{"internal/edge/tunnel", "model", "crm", "crm/kube", "crm/inventory", "internal/objects"}, testsMayImport: []string{"internal/sim"}},
	{path: "internal/sim", about: "the simulated CRM behind `crm-sim` and `dev`, in both protocols", mayImport: []string{"storage/dirsync", "crm/gridwire", "internal/objects", "internal/objects/guarded", "model", "internal/edge/tunnel", "crm/crmpb", "internal/sim/platform", "internal/namedfile", "internal/wait"}},
	{path: "internal/sim/platform", about: "the simulated platform: Kubernetes, data grids with objects, gateways, and what they do wrong", mayImport: []string{"model"}},
	{path: "httpapi/conns", about: "the connections below the HTTP server: limits, deadlines, closing"},
	{path: "httpapi/internal/compress", about: "gzip for large responses"},
	{path: "httpapi/internal/deadline", about: "a context that creates its timer only when somebody waits"},
	{path: "httpapi/internal/summaries", about: "the cache of the summaries of deployments", mayImport: []string{"model"}},
	{path: "httpapi/internal/tree", about: "what runs for a package or deployment, as a tree; pure", mayImport: []string{"crm/rollout", "model", "crm/plan"}},
	{path: "httpapi/internal/web", about: "the request, what all requests share, and the ways to read, write and answer", mayImport: []string{"httpapi/internal/compress", "httpapi/internal/deadline", "httpapi/internal/summaries", "internal/edge/tunnel", "internal/objects/backup", "internal/edge/hub", "crm/plan", "httpapi/conns", "internal/auth/access", "internal/auth/identity", "internal/auth/issuers", "internal/classes/modules", "internal/objects", "internal/config", "internal/manifest", "internal/observe/audit", "internal/observe/diagnosis", "internal/observe/telemetry", "internal/observe/tracing", "internal/observe/trend", "internal/shell", "model", "storage", "storage/backup", "internal/objects/grids"}},
	{path: "httpapi/internal/preview", about: "the tag with which a request confirms its dry run", mayImport: []string{"httpapi/internal/web", "model"}},
	{path: "httpapi/internal/watch", about: "watch streams", mayImport: []string{"httpapi/conns", "httpapi/internal/web", "internal/config", "model", "storage"}, testsMayImport: []string{"internal/auth/identity"}},
	{path: "httpapi/internal/auth", about: "who calls and what the caller may do; logins, tokens, grants, projects, the audit log", mayImport: []string{"httpapi/conns", "httpapi/internal/web", "internal/auth/access", "internal/auth/identity", "internal/auth/issuers", "internal/config", "internal/observe/audit", "model", "storage"}},
	{path: "httpapi/internal/plans", about: "what a change would do: plans, and the warnings and refusals that follow from them", mayImport: []string{"storage/overlay", "httpapi/internal/preview", "internal/auth/access", "crm/rollout", "internal/classes/modules", "crm/plan", "httpapi/internal/web", "internal/manifest", "model", "storage", "internal/objects/grids"}},
	{path: "httpapi/internal/classes", about: "calls, objects, modules, scripts and the gateway", mayImport: []string{"httpapi/internal/preview", "internal/objects/publications", "internal/manifest", "internal/objects/backup", "internal/objects/restore/choice", "internal/objects/restore/records", "internal/auth/access", "internal/wait", "crm/plan", "httpapi/conns", "httpapi/internal/plans", "httpapi/internal/watch", "httpapi/internal/web", "internal/auth/identity", "internal/classes/modules", "internal/objects", "internal/classes/scripts", "internal/config", "internal/observe/audit", "internal/observe/diagnosis", "internal/shell", "model", "storage", "internal/objects/grids"}},
	{path: "httpapi/internal/catalogue", about: "the reads of packages, versions, deployments and runtime states, and the lists of classes and functions", mayImport: []string{"crm/plan", "crm/rollout", "httpapi/internal/web", "model", "storage"}},
	{path: "httpapi/internal/promotion", about: "promotions from one environment to the next", mayImport: []string{"httpapi/internal/preview", "httpapi/internal/plans", "httpapi/internal/web", "internal/manifest", "model", "storage"}},
	{path: "httpapi/internal/documents", about: "the writes of packages, deployments and runtime states; apply, dry runs and rehearsals", mayImport: []string{"storage/overlay", "httpapi/internal/preview", "crm/rollout", "crm/plan", "httpapi/internal/plans", "httpapi/internal/web", "internal/auth/access", "internal/config", "internal/manifest", "model", "storage"}},
	{path: "httpapi/internal/fleet", about: "clusters, units, rollouts, pods, events and trees", mayImport: []string{"httpapi/internal/preview", "httpapi/internal/catalogue", "internal/auth/access", "internal/config", "internal/wait", "crm/rollout", "internal/edge/tunnel", "httpapi/conns", "internal/auth/identity", "crm/plan", "httpapi/internal/documents", "httpapi/internal/plans", "httpapi/internal/tree", "httpapi/internal/web", "internal/manifest", "internal/objects/backup", "internal/shell", "model", "storage"}},
	{path: "httpapi/internal/nodes", about: "the control plane itself: health, members, backups, diagnosis", mayImport: []string{"httpapi/internal/preview", "httpapi/internal/web", "internal/auth/access", "internal/auth/identity", "internal/config", "internal/observe/diagnosis", "internal/observe/telemetry", "internal/observe/trend", "model", "storage", "storage/backup"}},
	{path: "httpapi", about: "the server: the table of routes, the middleware, the console; the end-to-end tests of all routes", mayImport: []string{"httpapi/internal/compress", "httpapi/internal/promotion", "httpapi/conns", "httpapi/internal/auth", "httpapi/internal/catalogue", "httpapi/internal/classes", "httpapi/internal/documents", "httpapi/internal/fleet", "httpapi/internal/nodes", "httpapi/internal/watch", "httpapi/internal/web", "internal/auth/access", "internal/config", "internal/manifest", "internal/observe/tracing", "model"}, testsMayImport: []string{"httpapi/client", "internal/destination", "httpapi/internal/tree", "internal/observe/trend", "internal/observe/telemetry", "storage", "storage/backup", "crm/plan", "internal/observe/audit", "internal/observe/diagnosis", "internal/auth/identity", "internal/auth/issuers", "internal/classes/modules", "internal/objects", "internal/classes/scripts", "internal/shell", "crm", "crm/inventory", "crm/relay", "crm/health", "internal/sim", "storage/etcd", "internal/objects/grids", "internal/objects/backup"}},
	{path: "httpapi/client", about: "the client of the API for programs in any module", mayImport: []string{"internal/client", "internal/auth/secretfile", "model", "storage"}},
	{path: "bench", about: "the load harness and its reports; sees only what a client sees", mayImport: []string{"internal/client", "model", "internal/wait", "internal/namedfile"}},
	{path: "bench/suite", about: "our own performance targets and the steps that measure them; sees only what a client or an agent sees", mayImport: []string{"bench", "httpapi/client", "internal/edge/agent", "crm/kube", "model"}},
	{path: "internal/client", about: "the HTTP client of the API, shared by the command line and the load harness", mayImport: []string{"internal/client/pings", "model", "storage", "internal/auth/ownersocket", "internal/wait"}},
	{path: "internal/client/plans", about: "the calls for plans, apart from the client because their answers hold the planner's types", mayImport: []string{"crm/rollout", "crm/plan", "internal/client", "internal/manifest", "model"}},
	{path: "internal/gitops", about: "the documents as resources of Kubernetes: what is applied there is kept here", mayImport: []string{"crm/kube", "internal/client", "internal/client/plans", "internal/manifest", "internal/wait", "model", "storage"}},
	{path: "internal/manifest/export", about: "the file that an export is, and documents in any number", mayImport: []string{"model", "storage", "storage/backup"}},
	{path: "internal/objects/grids", about: "finds the data grids of a deployment and exports their objects, for the API and for backups", mayImport: []string{"internal/edge/tunnel", "internal/objects/guarded", "internal/wait", "internal/objects", "internal/shell", "model", "storage"}},
	{path: "internal/objects", about: "exports, imports and copies the objects of data grids", mayImport: []string{"model", "internal/wait"}, testsMayImport: []string{"crm/kube", "internal/sim", "crm/crmpb"}},
	{path: "internal/objects/sheet", about: "turns the CSV of a spreadsheet into objects", mayImport: []string{"model"}},
	{path: "internal/objects/fjall", about: "reads the files of the storage engine fjall", mayImport: []string{"internal/wait"}},
	{path: "internal/objects/resumable", about: "a stream that outlasts its connections, and leaves room on a thin link"},
	{path: "internal/objects/guarded", about: "the protocol in which a guard serves objects, and sends only differences", mayImport: []string{"internal/objects", "internal/objects/resumable", "internal/wait", "model"}},
	{path: "internal/objects/shardfiles", about: "turns the records in a data grid's files into objects", mayImport: []string{"crm/gridwire", "internal/objects/fjall", "internal/objects/guarded", "internal/objects", "internal/namedfile", "internal/wait", "model"}},
	{path: "internal/manifest", about: "the documents of a file as one set, and how they differ from the stored ones", mayImport: []string{"internal/manifest/export", "model"}},
	{path: "internal/namedfile", about: "writing the files that people name: links, pipes and permissions stay"},
	{path: "internal/auth/pki", about: "the certificates and keys by which nodes and clients know each other", mayImport: []string{"internal/namedfile", "internal/auth/secretfile", "internal/shell"}},
	{path: "internal/classes/scripts", about: "building modules from the sources of classes", mayImport: []string{"internal/classes/modules", "internal/wait"}},
	{path: "internal/classes/modules", about: "WebAssembly modules by their hash: the folder, the documents that name them, and their copies on other nodes", mayImport: []string{"storage/dirsync", "internal/wait", "model", "storage"}},
	{path: "internal/config", about: "every setting of a node: its name, default, variables and rules, and how it is read", mayImport: []string{"internal/auth/pki", "model"}},
	{path: "deploy/config", about: "the reference of all settings, and those for development and production"},
	{path: "internal/auth/access", about: "the permissions of each role, and those that grants give; pure", mayImport: []string{"model"}},
	{path: "internal/auth/identity", about: "authenticates tokens, and caches the known ones", mayImport: []string{"model", "storage", "internal/auth/access"}},
	{path: "internal/auth/issuers", about: "trusted OpenID providers: their tokens and keys", mayImport: []string{"internal/client/pings", "model", "internal/config", "internal/auth/identity", "internal/auth/secretfile", "internal/wait"}},
	{path: "internal/auth/ownersocket", about: "the admin socket of a data directory"},
	{path: "internal/observe/audit", about: "the audit log: files of hash-chained lines, and their check", mayImport: []string{"storage/dirsync", "internal/config"}},
	{path: "internal/observe/diagnosis", about: "a node's diagnostics: its last log lines, profiles, facts of the machine, and a report of all", mayImport: []string{"model", "internal/wait"}},
	{path: "internal/destination", about: "where backups and other files go: a directory, or S3", mayImport: []string{"internal/wait", "internal/client/pings", "internal/auth/secretfile", "internal/config", "storage/backup", "storage/dirsync"}},
	{path: "internal/node/statebackup", about: "backups of the state: the schedule, retention, the first restore", mayImport: []string{"internal/classes/modules", "internal/destination", "internal/namedfile", "internal/observe/telemetry", "internal/wait", "model", "storage", "storage/backup"}, testsMayImport: []string{"fsm", "internal/config", "storage/memory"}},
	{path: "internal/objects/changefeed", about: "the feed of changes: its files, the collector that writes them, and what a merge reads", mayImport: []string{"crm/plan", "internal/objects", "internal/objects/grids", "internal/destination", "internal/wait", "model"}},
	{path: "internal/objects/backup", about: "backups of the objects of deployments: files, retention, the schedule, merges and losses", mayImport: []string{"internal/objects/changefeed", "internal/objects", "internal/objects/grids", "internal/shell", "crm/rollout", "internal/destination", "internal/wait", "model", "storage"}},
	{path: "internal/objects/restore", about: "restores of objects: the steps from a backup to a second claim that serves", mayImport: []string{"internal/objects/grids", "crm", "crm/kube", "crm/plan", "internal/edge/hub", "internal/objects", "internal/objects/backup", "internal/objects/restore/records", "internal/wait", "model", "storage"}, testsMayImport: []string{"crm/control", "crm/inventory", "crm/relay", "internal/sim", "internal/sim/platform", "internal/destination"}},
	{path: "internal/objects/restore/choice", about: "which backup a user means by an id, a name or a time", mayImport: []string{"internal/objects/backup", "internal/shell", "model", "storage"}},
	{path: "internal/objects/restore/records", about: "the record of a restore: its request and its cancellation", mayImport: []string{"crm/plan", "internal/objects/backup", "internal/shell", "model", "storage"}},
	{path: "internal/objects/publications", about: "files of objects that each site shall have: their versions, and their deliveries", mayImport: []string{"crm/plan", "internal/objects", "internal/objects/grids", "internal/objects/guarded", "internal/objects/backup", "internal/shell", "internal/wait", "model", "storage"}},
	{path: "internal/node/webhooks", about: "posting events to the addresses of the settings: order, signatures, and where nothing may be sent", mayImport: []string{"internal/config", "internal/auth/secretfile", "internal/wait", "model", "storage"}},
	{path: "cluster/internal/liblog", about: "the loggers of the Raft node's libraries, over `log/slog`"},
	{path: "internal/observe/telemetry", about: "the table of all metrics, buckets of histograms, both text formats"},
	{path: "internal/observe/trend", about: "a node's figures of the last hour, and their sum over all nodes", mayImport: []string{"model"}},
	{path: "internal/observe/tracing", about: "the spans of traces, what is traced, and the way to the collector", mayImport: []string{"internal/config", "internal/auth/secretfile", "internal/client/pings"}},
	{path: "internal/auth/secretfile", about: "certificates and other secrets in files, read when they change, and TLS settings made of them", mayImport: []string{"internal/shell"}},
	{path: "internal/dev/testcluster", about: "several real nodes in one process, for tests", mayImport: []string{"*"}},
	{path: "internal/dev/testetcd", about: "real etcd servers, and a proxy that is in the way, for tests"},
	{path: "internal/dev/testleak", about: "goroutines that tests leave behind"},
	{path: "internal/dev/testnet", about: "a network in memory, for tests in synthetic time"},
	{path: "internal/dev/testtext", about: "comparisons of printed text, for tests"},
	{path: "internal/dev/tests3", about: "an S3 server for tests", mayImport: []string{"internal/config", "internal/dev/testtls"}},
	{path: "internal/dev/testtls", about: "certificate authorities for tests"},
	{path: "internal/dev/testissuer", about: "an OpenID provider for tests, which can be cut off and change its keys"},
	{path: "internal/dev/testotlp", about: "a collector of traces, for tests"},
	{path: "internal/dev/testproc", about: "the shipped binary as child processes, for tests", mayImport: []string{"internal/client", "model", "storage"}, testsMayImport: []string{"internal/sim", "internal/edge/tunnel", "internal/wait"}},
	{path: "internal/dev/chain", about: "the test that plays a year of releases to a chain of shops", testsMayImport: []string{"crm", "crm/control", "crm/inventory", "crm/plan", "crm/relay", "internal/sim", "httpapi", "httpapi/client", "internal/destination", "internal/objects/backup", "internal/objects/grids", "storage/backup"}},
	{path: "internal/dev/faults", about: "`make faults`: the command that runs control planes under random faults", mayImport: []string{"internal/dev/faults/campaign", "internal/dev/faults/fabric", "internal/dev/faults/instrument"}},
	{path: "internal/dev/faults/campaign", about: "the rounds: which faults strike, what clients do meanwhile, and what must hold", mayImport: []string{"internal/dev/faults/clock", "internal/dev/faults/disk", "internal/dev/faults/fabric", "internal/auth/pki", "internal/client", "internal/wait", "model", "storage", "storage/storagetest"}},
	{path: "internal/dev/faults/fabric", about: "hosts on one machine, and the network between them that fails on demand"},
	{path: "internal/dev/faults/disk", about: "a disk that fails on demand, and forgets what was not synced when the power goes", testsMayImport: []string{"internal/dev/faults/fabric"}},
	{path: "internal/dev/faults/instrument", about: "building the program with failpoints, a clock that is wrong, and planted faults"},
	{path: "internal/dev/faults/clock", about: "the wrong clock that such a program reads"},
	{path: "internal/rehearse", about: "what a change or a lost cluster would do, played on simulated clusters in synthetic time", mayImport: []string{"internal/rehearse/bubble", "internal/wait", "model", "storage", "storage/backup", "storage/memory", "fsm", "crm", "crm/kube", "crm/unitphase", "crm/inventory", "crm/health", "crm/control"}, testsMayImport: []string{"internal/sim"}},
	{path: "internal/rehearse/bubble", about: "synthetic time, for what waits a lot and must not take long", mayImport: []string{"internal/wait"}},
	{path: "storage/overlay", about: "a transaction in memory on top of a view, for dry runs and for commands that hold several", mayImport: []string{"storage"}},
	{path: "storage/dirsync", about: "makes the entries of a directory survive a power cut"},
	{path: "internal/shell", about: "quotes for the commands that messages suggest"},
	{path: "internal/config/ownaddr", about: "the address at which other machines reach this one"},
	{path: "internal/client/pings", about: "HTTP/2 clients that notice a dead connection"},
	{path: "internal/wait", about: "waits that a context ends, wake-ups, and the spread of pauses"},
	{path: "internal/dev/archtest", about: "the tests of this table and of the documents"},
	{path: "internal/dev/citool", about: "the helper program of `.ci/run`"},
}

// testSupport may be imported by every _test.go file.
var testSupport = []string{
	"model", "storage", "storage/memory", "storage/storagetest", "storage/backup", "storage/overlay", "fsm", "internal/classes/modules",
	"internal/dev/testcluster", "internal/dev/testetcd", "internal/dev/testissuer", "internal/dev/testleak", "internal/dev/testnet", "internal/dev/testotlp", "internal/dev/testproc", "internal/dev/tests3", "internal/dev/testtext", "internal/dev/testtls",
}

// A library is a module outside the standard library, and the rooms it may
// enter. Every direct requirement of go.mod has a row, and a paragraph in
// docs/decisions.md.
type library struct {
	module string
	// rooms that may import it in production code, in the notation of
	// room.path; "*" means all.
	rooms []string
	// inTests: every _test.go file may import it too.
	inTests bool
}

var libraries = []library{
	{module: "github.com/hashicorp/raft", rooms: []string{"fsm", "cluster", "cluster/datadir", "cluster/raftfix"}},
	{module: "github.com/hashicorp/raft-boltdb/v2", rooms: []string{"cluster/datadir"}},
	{module: "github.com/hashicorp/raft-wal", rooms: []string{"cluster/datadir"}},
	{module: "github.com/hashicorp/raft-autopilot", rooms: []string{"cluster"}},
	{module: "github.com/hashicorp/memberlist", rooms: []string{"cluster"}},
	{module: "github.com/hashicorp/go-hclog", rooms: []string{"cluster/internal/liblog"}},
	{module: "go.etcd.io/bbolt", rooms: []string{"storage/bolt", "cluster/datadir"}},
	{module: "github.com/klauspost/compress", rooms: []string{"storage/backup", "internal/objects/changefeed", "internal/objects/guarded", "internal/objects/backup", "internal/objects/publications"}},
	{module: "github.com/pierrec/lz4/v4", rooms: []string{"internal/objects/fjall"}},
	{module: "golang.org/x/text", rooms: []string{"model", "internal/auth/secretfile", "internal/objects/sheet", "cmd/oprc-pm/internal/objects", "cmd/oprc-pm"}},
	{module: "github.com/Masterminds/semver/v3", rooms: []string{"model"}},
	{module: "github.com/rogpeppe/go-internal", rooms: []string{"internal/manifest"}},
	{module: "github.com/zeebo/xxh3", rooms: []string{"internal/objects/fjall"}},
	{module: "github.com/minio/minio-go/v7", rooms: []string{"internal/destination"}},
	{module: "github.com/johannesboyne/gofakes3", rooms: []string{"internal/dev/tests3"}, inTests: true},
	{module: "go.etcd.io/etcd/client/v3", rooms: []string{"storage/etcd", "bench", "internal/dev/testetcd"}, inTests: true},
	{module: "go.etcd.io/etcd/api/v3", rooms: []string{"storage/etcd", "bench"}, inTests: true},
	{module: "go.etcd.io/etcd/server/v3", rooms: []string{"internal/dev/testetcd"}, inTests: true},
	{module: "go.uber.org/zap", rooms: []string{"storage/etcd", "bench", "internal/dev/testetcd"}},
	{module: "github.com/tidwall/btree", rooms: []string{"storage/overlay", "storage/memory", "storage/bolt", "crm/inventory"}},
	{module: "github.com/valyala/fasthttp", rooms: []string{"httpapi", "httpapi/internal/...", "bench", "bench/suite"}, inTests: true},
	{module: "github.com/fasthttp/router", rooms: []string{"httpapi"}},
	{module: "github.com/VictoriaMetrics/metrics", rooms: []string{"*"}},
	{module: "go.opentelemetry.io/otel", rooms: []string{"internal/observe/tracing"}},
	{module: "go.opentelemetry.io/otel/sdk", rooms: []string{"internal/observe/tracing"}},
	{module: "go.opentelemetry.io/otel/trace", rooms: []string{"internal/observe/tracing"}},
	{module: "go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp", rooms: []string{"internal/observe/tracing"}},
	{module: "go.opentelemetry.io/proto/otlp", rooms: []string{"internal/dev/testotlp"}},
	{module: "github.com/coreos/go-oidc/v3", rooms: []string{"internal/auth/issuers"}},
	{module: "github.com/go-jose/go-jose/v4", rooms: []string{"internal/auth/issuers", "internal/dev/testissuer"}, inTests: true},
	{module: "github.com/zitadel/oidc/v3", rooms: []string{"internal/dev/testissuer"}},
	{module: "golang.org/x/oauth2", rooms: []string{"internal/auth/issuers"}},
	{module: "github.com/spf13/cobra", rooms: []string{"cmd/oprc-pm/..."}},
	{module: "github.com/coreos/go-systemd/v22", rooms: []string{"cmd/oprc-pm/..."}},
	{module: "github.com/KimMachineGun/automemlimit", rooms: []string{"cmd/oprc-pm/..."}},
	{module: "github.com/clipperhouse/displaywidth", rooms: []string{"cmd/oprc-pm/..."}},
	{module: "github.com/spf13/pflag", rooms: []string{"cmd/oprc-pm/..."}},
	{module: "github.com/dustin/go-humanize", rooms: []string{"internal/config", "cmd/oprc-pm/..."}},
	{module: "github.com/pelletier/go-toml/v2", rooms: []string{"internal/config"}},
	{module: "go.yaml.in/yaml/v4", rooms: []string{"model", "model/internal/decode", "internal/config"}, inTests: true},
	{module: "google.golang.org/grpc", rooms: []string{"crm", "crm/crmpb", "crm/kube", "internal/sim", "storage/etcd"}, inTests: true},
	{module: "google.golang.org/protobuf", rooms: []string{"crm", "crm/gridwire", "crm/crmpb", "crm/kube", "internal/sim", "internal/dev/testotlp"}, inTests: true},
	{module: "k8s.io/client-go", rooms: []string{"crm/kube", "internal/gitops", "cmd/oprc-pm/internal/jsonpath"}},
	{module: "k8s.io/apimachinery", rooms: []string{"internal/objects/publications", "crm/kube", "internal/gitops", "cmd/oprc-pm/internal/cli", "cmd/oprc-pm/internal/show", "cmd/oprc-pm/internal/jsonpath", "cmd/oprc-pm/internal/many", "cmd/oprc-pm/internal/operate"}},
	{module: "k8s.io/api", inTests: true},
	{module: "github.com/gorilla/websocket", rooms: []string{"crm/kube", "internal/edge/tunnel"}},
	{module: "k8s.io/streaming", rooms: []string{"crm/kube", "internal/sim"}},
	{module: "github.com/moby/spdystream", rooms: []string{"internal/sim"}},
	{module: "github.com/hanwen/go-fuse/v2", rooms: []string{"internal/dev/faults/disk"}},
	{module: "go.etcd.io/gofail", rooms: []string{"internal/dev/faults/instrument"}},
	{module: "golang.org/x/sys", rooms: []string{"internal/edge/guard", "internal/dev/faults/fabric", "internal/dev/faults/disk"}},
	{module: "golang.org/x/term", rooms: []string{"cmd/oprc-pm/internal/cli"}},
	{module: "golang.org/x/time", rooms: []string{"internal/edge/hub", "httpapi/internal/auth", "httpapi/internal/web"}},
	{module: "golang.org/x/sync", rooms: []string{"*"}, inTests: true},
	{module: "github.com/google/go-cmp", rooms: []string{"storage/storagetest", "internal/dev/testtext"}, inTests: true},
	{module: "go.uber.org/goleak", rooms: []string{"internal/dev/testleak"}, inTests: true},
	{module: "github.com/itchyny/gojq", inTests: true},
	{module: "mvdan.cc/sh/v3", inTests: true},
	{module: "github.com/anishathalye/porcupine", rooms: []string{"storage/storagetest", "internal/dev/faults/campaign"}, inTests: true},
}

// A ban forbids a standard-library or third-party symbol.
type ban struct {
	// symbol is "import/path.Name", "import/path.Prefix*" or "import/path.*".
	// The last also forbids the import itself.
	symbol string
	// in and notIn select rooms, in the notation of room.path. An empty in
	// means everywhere.
	in, notIn []string
	// tests: the ban holds for _test.go files as well.
	tests bool
	why   string
}

const (
	whyReplica  = "replicas must compute the same from the same entry; the proposer puts times, ids and random numbers into the command"
	whyDecision = "a decision depends only on its input, so that a table can test it; pass the time and the chance in"
	whyModel    = "the model must give the same document on every node and do no I/O"
)

var pureRooms = []string{"fsm", "storage", "storage/overlay", "model", "model/internal/decode"}

// decisionRooms hold the dispatcher's decisions: what a deployment needs, and when a unit is next called.
var decisionRooms = []string{"crm/dispatch/decision", "crm/dispatch/schedule", "crm/rollout", "crm/status", "crm/unitphase"}

var bans = []ban{
	{symbol: "time.Now", in: decisionRooms, why: whyDecision},
	{symbol: "time.Since", in: decisionRooms, why: whyDecision},
	{symbol: "time.Until", in: decisionRooms, why: whyDecision},
	{symbol: "time.After*", in: decisionRooms, why: whyDecision},
	{symbol: "time.NewT*", in: decisionRooms, why: whyDecision},
	{symbol: "context.*", in: decisionRooms, why: whyDecision},
	{symbol: "sync.*", in: decisionRooms, why: whyDecision},
	{symbol: "sync/atomic.*", in: decisionRooms, why: whyDecision},
	{symbol: "math/rand.*", in: decisionRooms, why: whyDecision},
	{symbol: "math/rand/v2.*", in: decisionRooms, why: whyDecision},
	{symbol: "time.Now", in: pureRooms, why: whyReplica},
	{symbol: "time.Since", in: pureRooms, why: whyReplica},
	{symbol: "time.Until", in: pureRooms, why: whyReplica},
	{symbol: "math/rand.*", in: pureRooms, why: whyReplica},
	{symbol: "math/rand/v2.*", in: pureRooms, why: whyReplica},
	{symbol: "crypto/rand.*", in: pureRooms, why: whyReplica},
	{symbol: "os.*", in: []string{"model", "model/internal/decode", "storage"}, why: whyModel},
	{symbol: "net.*", in: pureRooms, why: whyModel},
	{symbol: "net/http.*", in: pureRooms, why: whyModel},
	{symbol: "net.*", in: []string{"internal/rehearse"}, why: whyRehearsal},
	{symbol: "net/http.*", in: []string{"internal/rehearse"}, why: whyRehearsal},
	{symbol: "github.com/oprc/oprc-pm/crm.New*", in: []string{"internal/rehearse"}, why: whyRehearsal},
	{symbol: "github.com/oprc/oprc-pm/crm/kube.Open*", in: []string{"internal/rehearse"}, why: whyRehearsal},
	{symbol: "os.Getenv", notIn: []string{"cmd/oprc-pm", "internal/config", "internal/dev/testcluster", "internal/dev/testproc", "internal/dev/faults/clock"}, why: "the environment is read in one place; pass the value in"},
	{symbol: "os.LookupEnv", notIn: []string{"cmd/oprc-pm", "internal/config"}, why: "the environment is read in one place; pass the value in"},
	{symbol: "os.Environ", notIn: []string{"cmd/oprc-pm", "internal/config", "internal/dev/testproc"}, why: "the environment is read in one place; pass the value in"},
	{symbol: "os.Exit", notIn: []string{"cmd/oprc-pm", "deploy/examples/checkout/tills", "internal/dev/citool", "internal/dev/faults"}, why: "only the composition root may end the process; return an error"},
	// A *log.Logger for a library that wants one is fine, the global one is not.
	{symbol: "log.Print*", tests: true, why: whyLog},
	{symbol: "log.Fatal*", tests: true, why: whyLog},
	{symbol: "log.Panic*", tests: true, why: whyLog},
	{symbol: "log.Default", tests: true, why: whyLog},
	{symbol: "log/slog.SetDefault", notIn: []string{"cmd/oprc-pm"}, tests: true, why: whyLog},
	{symbol: "time.Sleep", tests: true, why: "wait for the condition, or for a timer and the context; a sleep is either too long or too short"},
	{symbol: "time.Tick", why: "its ticker cannot be stopped; use time.NewTicker"},
	{symbol: "net/http.DefaultClient", tests: true, why: "it has no timeout and its connections outlive the caller"},
	{symbol: "net/http.Get", tests: true, why: "the default client has no timeout and its connections outlive the caller"},
	{symbol: "net/http.Post*", tests: true, why: "the default client has no timeout and its connections outlive the caller"},
	{symbol: "net/http/pprof.*", notIn: []string{"cmd/oprc-pm", "httpapi/..."}, why: "importing it registers handlers on the default mux"},
	{symbol: "github.com/VictoriaMetrics/metrics.NewCounter", tests: true, why: whyMetrics},
	{symbol: "github.com/VictoriaMetrics/metrics.NewFloatCounter", tests: true, why: whyMetrics},
	{symbol: "github.com/VictoriaMetrics/metrics.NewGauge", tests: true, why: whyMetrics},
	{symbol: "github.com/VictoriaMetrics/metrics.NewHistogram", tests: true, why: whyMetrics},
	{symbol: "github.com/VictoriaMetrics/metrics.NewSummary*", tests: true, why: whyMetrics},
	{symbol: "github.com/VictoriaMetrics/metrics.GetOrCreate*", tests: true, why: whyMetrics},
}

const whyRehearsal = "a rehearsal must not reach anything outside, so it has no means to"

const whyLog = "log with log/slog, through the logger that was passed in: a process may hold several nodes"

const whyMetrics = "the global metric set is shared by all nodes of a process; use the *metrics.Set that was passed in"

// An exemption allows one banned symbol in one file.
type exemption struct{ file, symbol, reason string }

var exemptions = []exemption{}

// readsWords lists the files that may search messages for words, each with the source of those messages.
// Everything else decides by reasons. wordsAnywhere are the rooms whose job it is to check words.
var (
	readsWords = map[string]string{
		"model/storedtext.go":                 "stored data that has no reason",
		"crm/grpc_errors.go":                  "gRPC",
		"crm/kube/modulelog.go":               "the data grid's log",
		"crm/kube/foreign.go":                 "Kubernetes and the data grid",
		"model/internal/decode/yaml_fault.go": "the YAML library",
		"storage/etcd/errors.go":              "etcd and gRPC",
	}
	wordsAnywhere = []string{"internal/dev/...", "bench/...", "storage/storagetest", "internal/sim/..."}
)

// bannedNames are package names that say nothing about what is inside.
var bannedNames = []string{"base", "common", "errors", "helper", "helpers", "misc", "shared", "types", "util", "utils"}

// topLevel is every folder that may stand at the top of the tree.
var topLevel = []string{"bench", "cluster", "cmd", "crm", "deploy", "docs", "fsm", "httpapi", "internal", "model", "storage"}

// maxFileLines is where a file has certainly become more than one concept.
// Generated files are exempt.
const maxFileLines = 800

// The limits that keep the command line in packages that a reader can survey, and internal short.
// Tests don't count.
const (
	commandRoot        = "cmd/oprc-pm"
	maxRootFiles       = 3
	maxCommandLines    = 3500
	maxCommandMethods  = 80
	maxAPILines        = 4500
	maxAPIMethods      = 90
	maxInternalEntries = 17
)

// dispatchRooms hold the dispatcher. A type there may have at most maxDispatchMethods methods.
var dispatchRooms = []string{"crm/dispatch/...", "crm/inspection"}

const maxDispatchMethods = 80

// devRooms hold test helpers and tools. Only tests and these rooms themselves may import them.
const devRooms = "internal/dev/..."
