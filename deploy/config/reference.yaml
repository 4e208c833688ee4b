# Every setting of `oprc-pm server`, with its default. Made from internal/config by
# `go test ./internal/config -update`.
#
# Sources, the strongest first: flags, environment variables, a file such as this one
# (--config; YAML, TOML or JSON), development.yaml or production.yaml (--profile),
# defaults. `oprc-pm server --print-config` shows the result.
#
# Each setting has a variable made of its key: server.max_conns is
# OPRC_SERVER_MAX_CONNS. Others that set it are named below. Spaces and one pair of
# quotes around the value of a variable do not belong to it.
#
# In values, ${VAR} is replaced by the environment variable and ${VAR:-default}
# by the default where the variable is unset or empty; ${VAR} alone is an error
# when VAR is not set. $${ stands for ${. Durations are 500ms, 30s, 5m, 7d, or a bare
# number of seconds; sizes are numbers of bytes, 8MiB or 8MB. Unknown keys are errors.
#
# SIGHUP makes a node read its settings again: those marked with "SIGHUP" apply at once, the
# log names others that have changed, which wait for a restart, and an invalid file changes
# nothing.

# The HTTP API.
server:
  # Where the API listens, HOST:PORT; port 0 lets the system choose. `host` and
  # `port` may be given in place of it (SERVER_HOST, SERVER_PORT). Where SERVER_HOST is
  # no address of this machine, it listens on all of them.
  # Flag --http-addr; OPRC_HTTP_ADDR.
  http_addr: 0.0.0.0:8080
  # Where the API listens for HTTPS, beside http_addr: clients change one by one. Empty:
  # nowhere.
  # Flag --https-addr; OPRC_HTTPS_ADDR.
  https_addr: ""
  # What https_addr shows and asks for.
  tls:
    # The certificate, in PEM, with those that link it to its authority, if any.
    cert_file: ""
    # Its key; empty: in cert_file, too.
    key_file: ""
    # The authorities of client certificates. Clients may show one; one that is not of
    # these is refused. Empty: none is asked for.
    client_ca_file: ""
  # How many processors the node uses at once, at most; 0: as many as it may.
  # SERVER_WORKERS.
  workers: 0
  # A clean stop takes at most this long, all steps together.
  # SIGHUP.
  shutdown_timeout: 15s
  # So long a node that was told to stop goes on taking requests before that: it says that
  # it is not ready, and with each answer that the connection ends. Longer than load
  # balancers need to notice (Kubernetes: 5s). Another SIGTERM ends it.
  # SIGHUP.
  drain_delay: 0s
  # A folder of other web pages, with an index.html, such as the platform's own. They get all
  # paths that the API has not, and the console moves from / to /console/.
  # STATIC_DIR.
  static_dir: ""
  # Larger request bodies are refused with 413.
  # SIGHUP.
  max_body_bytes: 8388608
  # Longer request lines and headers, together, are refused with 431.
  max_header_bytes: 16384
  # For reading one whole request, from its first byte.
  read_timeout: 30s
  # For writing one answer, or one part of a long list.
  write_timeout: 30s
  # A connection that sends no further request is closed after this. Longer than load
  # balancers keep theirs (60s to 10m), or they send requests into closed ones.
  idle_timeout: 11m
  # So long a read or a write may wait for the store; then 503, or 504 when a
  # write may have been committed.
  # SIGHUP.
  request_timeout: 10s
  # Connections served at once; on further ones only probes and metrics are answered,
  # and all else with 503.
  # SIGHUP.
  max_conns: 4096
  # The same for one client address; 0 is no limit. Behind a proxy that does not say whom
  # it speaks for (X-Forwarded-For, Forwarded) all clients have one address.
  # SIGHUP.
  max_conns_per_ip: 0
  # Requests handled at once; further ones are answered 503.
  # SIGHUP.
  max_in_flight: 2048
  # What one caller may ask of one node.
  rates:
    # Reads a second; 0 is no limit.
    # SIGHUP.
    reads_per_second: 0
    # Changes a second; 0 is no limit.
    # SIGHUP.
    writes_per_second: 0
  # The networks of proxies that say for whom they speak (X-Forwarded-For), such as
  # 10.0.0.0/8, separated by commas. What they pass on counts as their client's, and tokens
  # may come from them over plain HTTP.
  # SIGHUP.
  trusted_proxies: []
  # Watch streams served at once; further ones are answered 503.
  # SIGHUP.
  max_watchers: 1024
  # The origins whose web pages may use the API, such as https://ui.example.com, separated
  # by commas; * is any, "" none. With reads, pages of any origin may read. Pages of this
  # service and of the browser's own machine may always write.
  cors_allow_origin: reads
  # The address under which browsers reach the API, with the path that a proxy puts in
  # front, such as https://pm.example.com/oprc. Empty: found out from each request
  # (Host, X-Forwarded-Host, X-Forwarded-Prefix).
  public_url: ""

# Who may use the API (docs/security.md).
auth:
  # off: everybody may do everything. observe: likewise, but what enforce would refuse is
  # counted and logged. enforce: a request without the needed role is refused. Each node
  # has its own mode, so that a running cluster can be secured node by node.
  # Flag --auth-mode.
  mode: "off"
  # A file with grants and tokens that the leader keeps as they are written there, such
  # as those of the first admin. Give it to all nodes.
  grants_file: ""
  # Others who say who somebody is, by a name of your choice: what they call ann is
  # NAME:ann here. In the environment OPRC_AUTH_ISSUERS, as JSON, replaces this map.
  issuers: {}
  #  corp:
  #    # What its tokens say they are from (iss), to the letter.
  #    url: https://login.example.com
  #    # People sign in as this client of it. In the console, which the issuer sends them back
  #    # to at https://NODE/api/v1/login/NAME/callback; and with `oprc-pm login`, at
  #    # http://127.0.0.1/callback and any port. Empty: none do.
  #    client_id: ""
  #    # The secret that the issuer wants from that client, if any.
  #    client_secret: ""
  #    # With a secret: another client, without one, for `oprc-pm login`.
  #    cli_client_id: ""
  #    # The secret of that other client, where the issuer wants one even from desktop programs,
  #    # as Google does. Nodes tell it to everybody.
  #    cli_client_secret: ""
  #    # What is asked for besides openid when somebody signs in: some issuers tell groups only
  #    # then.
  #    scopes: []
  #    # Programs, such as CI jobs and the service accounts of Kubernetes, may show tokens that
  #    # are for one of these (aud). Empty: none may.
  #    audiences: [oprc-pm]
  #    # The claim that names the groups of somebody, in the token or at UserInfo.
  #    groups_claim: groups
  #    # Where its keys are; empty: where it announces them, below url.
  #    jwks_url: ""
  #    # A file with the token to show there, if one is wanted. Kubernetes wants that of a
  #    # pod: /var/run/secrets/kubernetes.io/serviceaccount/token
  #    jwks_token_file: ""
  #    # A file with its keys, where nobody can be asked for them. It is read again when it
  #    # changes.
  #    jwks_file: ""
  #    # The authorities of its certificate; empty: the system's.
  #    ca_file: ""

# How nodes find and name each other.
cluster:
  # The name in lists and logs; empty means the host's name.
  # Flag --node-name; OPRC_NODE_NAME.
  node_name: ""
  # Holds everything that this node must not forget.
  # Flag --data-dir; OPRC_DATA_DIR.
  data_dir: ./data
  # Raft and node-to-node calls.
  # Flag --cluster-addr; OPRC_CLUSTER_ADDR.
  cluster_addr: 0.0.0.0:7000
  # Discovery, TCP and UDP.
  # Flag --gossip-addr; OPRC_GOSSIP_ADDR.
  gossip_addr: 0.0.0.0:7946
  # The name or address by which the others reach this node; a DNS name stays a
  # name and is resolved at each dial. Empty: found out from the addresses above.
  # Flag --advertise-host; OPRC_ADVERTISE_HOST.
  advertise_host: ""
  # The address behind advertise_host, which gossip needs. Empty: asked of DNS, which may
  # not know it yet, or still the one before, where addresses change with each start.
  advertise_ip: ""
  # The cluster's name in the certificates of its nodes: each shows one for server.NAME,
  # and wants one of the others. The same on all of them.
  name: oprc
  # How nodes talk to each other, on cluster_addr and gossip_addr: off, accept (plain,
  # and takes encrypted too), send (encrypted, and takes plain too) or require. Each step
  # understands the one before and after it: a running cluster takes one step on all
  # nodes, then the next (docs/security.md).
  security: "off"
  # Needed from accept on.
  tls:
    # The certificate, in PEM, with those that link it to its authority, if any.
    cert_file: ""
    # Its key; empty: in cert_file, too.
    key_file: ""
    # The authorities whose certificates are believed. They should vouch for nodes only.
    ca_file: ""
  # Gossip keys, one a line, as `oprc-pm tls gossip-key` makes them: the first encrypts,
  # all decrypt. Needed from accept on, and read again when it changes.
  gossip_keys_file: ""
  # Nodes to ask for the others: HOST or HOST:PORT of their gossip_addr; a DNS
  # name may resolve to many. A variable separates them with commas.
  # Flag --join; OPRC_JOIN.
  join: []
  # So many nodes must have met before they form a new cluster. The same on all
  # of them. Once a cluster exists, it only counts for autopilot.min_quorum.
  # A node that expects 1 founds a cluster alone, but with join only if that leads
  # nowhere but to itself; else it waits to be added.
  # Flag --bootstrap-expect; OPRC_BOOTSTRAP_EXPECT.
  bootstrap_expect: 1
  # How the leader looks after the servers. A node that was replaced by one of
  # the same name with an empty disk is removed once that one votes, whatever is
  # set here.
  autopilot:
    # Remove servers that were silent for longer than dead_server_threshold, one
    # at a time and only while all others are healthy. A server that comes back
    # later is added again.
    cleanup_dead_servers: true
    dead_server_threshold: 5m
    # A server is healthy when it heard from the leader so recently …
    last_contact_threshold: 1s
    # … and is at most so many log entries behind.
    max_trailing_logs: 250
    # A new server votes after it was healthy for so long.
    server_stabilization_time: 10s
    # Never remove a server by itself when fewer voters would stay. 0: a majority
    # of bootstrap_expect or of the present voters, whichever is more.
    min_quorum: 0

# The replicated log.
raft:
  # wal (segments), boltdb (one file), or auto: what the data directory has, and wal
  # in a new one.
  log_store: auto
  # So long without a word from the leader makes a follower suspect it …
  heartbeat_timeout: 500ms
  # … and so long a candidate waits for votes.
  election_timeout: 500ms
  # So long a leader stays one without hearing from a majority.
  leader_lease_timeout: 400ms
  # How often an idle leader repeats to its followers how far the log is committed:
  # the longest that one lags behind when it missed that.
  commit_timeout: 500ms
  # How often it is considered to take a snapshot …
  snapshot_interval: 30s
  # … which happens when so many entries were applied since the last …
  snapshot_threshold: 8192
  # … and keeps so many for followers that are a little behind.
  trailing_logs: 10240
  # A server that is further behind is sent a snapshot. So much more of the log is
  # kept for it until it has caught up, as far as the disk has room. 0: nothing is,
  # and a server on a slow link may need one snapshot after the other.
  # SIGHUP.
  catch_up_log_bytes: 1073741824
  # Accepted, without effect: writes are never slowed down for such a server.
  catch_up_limit_writes: true

# The disk of data_dir. Of a share and a size of free space the lesser counts.
disk:
  # How often free space is looked at.
  interval: 5s
  # With less than this a node warns: log, metric, event …
  # SIGHUP.
  alarm_percent: 15
  # SIGHUP.
  alarm_bytes: 2147483648
  # … and with less than this it counts as unable to write. The leader refuses
  # writes (disk_full, 507) when it, or a majority, is unable to; reads go on.
  # SIGHUP.
  refuse_percent: 5
  # SIGHUP.
  refuse_bytes: 536870912
  # Held in a file, and given up then, so that what is under way can end. 0: none.
  reserve_bytes: 33554432
  # A leader whose write to the log takes longer steps down.
  stall_timeout: 3s
  # Rewrite the log's file at every start, without the room that deleted entries
  # left in it.
  # Flag --compact.
  compact_at_start: false

# Where the documents are.
storage:
  # raft: replicated among the nodes. memory: in this process only, lost with it.
  # etcd: in a shared etcd, see docs/etcd.md. `storage_type` may be
  # written for `type`. Where the type is not set and etcd.endpoints is, a new
  # node uses etcd, and one with documents in its data directory stays with raft.
  # Flag --storage; STORAGE_TYPE.
  type: raft
  # Read only when type is etcd.
  etcd:
    # ETCD_ENDPOINTS.
    endpoints:
      - localhost:2379
    # ETCD_KEY_PREFIX.
    key_prefix: /oaas/pm
    # ETCD_USERNAME.
    username: ""
    # ETCD_PASSWORD.
    password: ""
    # ETCD_TIMEOUT.
    timeout: 30s
    # TLS is on when it is enabled here, when a certificate is named, or when an
    # endpoint begins with https://.
    tls:
      # ETCD_TLS_ENABLED.
      enabled: false
      # The authorities to trust; empty means the system's.
      # ETCD_CA_CERT_PATH.
      ca_cert_path: ""
      # ETCD_CLIENT_CERT_PATH.
      client_cert_path: ""
      # ETCD_CLIENT_KEY_PATH.
      client_key_path: ""
      # Expected in the server's certificate; empty means the host that is called.
      server_name: ""
      # Trust any certificate.
      # ETCD_TLS_INSECURE.
      insecure: false
    # After so long, in whole seconds, a node that is silent loses leadership.
    session_ttl: 10s
    # At most what etcd was started with: --max-txn-ops and --max-request-bytes.
    max_txn_ops: 128
    max_request_bytes: 1572864
  memory: {}

# The clusters that deployments run in. Those below are registered when this node
# leads; further ones can be added through the API while the nodes run.
crm:
  # Where new deployments go that do not say where, and what is asked where a
  # request names no cluster; must be one of `clusters` where there are any. A
  # variable that names none of them has no effect.
  # CRM_DEFAULT_CLUSTER.
  default_cluster: ""
  # How CRMs are spoken to whose cluster below does not say: http, grpc, or auto,
  # which is http until one turns out to speak gRPC, and gRPC for good from then on.
  # CRM_DEFAULT_PROTOCOL.
  default_protocol: auto
  # The time between two probes of one CRM; one that failed is repeated after a
  # second.
  # CRM_HEALTH_CHECK_INTERVAL.
  health_check_interval: 3s
  # Accepted, without effect: answers come from the probes.
  # CRM_HEALTH_CACHE_TTL.
  health_cache_ttl: 0s
  circuit_breaker:
    # So many failures in a row and the CRM is left alone …
    # CRM_CIRCUIT_BREAKER_FAILURE_THRESHOLD.
    failure_threshold: 5
    # … this long, before one call may try again …
    # CRM_CIRCUIT_BREAKER_TIMEOUT.
    timeout: 60s
    # … and at most this long, however often that fails.
    # CRM_CIRCUIT_BREAKER_RETRY_TIMEOUT.
    retry_timeout: 300s
  # A folder with a folder for each cluster, by its name, with any of the files
  # token, password, tls.crt, tls.key, ca.crt and kubeconfig. They are read when they
  # are needed and read again when they change. What `clusters` says comes first;
  # CRM_<NAME>_TOKEN comes last.
  # CRM_SECRETS_DIR.
  secrets_dir: ""
  # Where deployments and CRMs do not say.
  planning:
    # A deployment is planned to be available this share of the time.
    availability: 0.99
    # A cluster is taken to be available this share of the time.
    cluster_availability: 0.99
    # A deployment that names no cluster runs in at most so many.
    max_clusters: 50
    # One replica of a function serves so many requests per second.
    replica_throughput: 100
  # Deployments that opted in leave a cluster that is lost.
  failover:
    # So long it must have been unhealthy.
    toleration: 5m
    # No more than so many deployments are moved in a minute.
    max_evictions_per_minute: 100
    # So long it must have been healthy before they may come back.
    recovery: 30s
  # What CRMs hold is compared with what is recorded.
  drift:
    # The time between two looks at one cluster.
    interval: 30s
    # Units that nobody asked for: report, adopt (those that are wanted; the
    # others are reported) or remove (those that are surely ours).
    orphan_policy: report
    # They are removed when they have been seen for so long.
    orphan_grace: 1m
  # How units are brought to clusters.
  deploy:
    # A deployment that cannot be brought up in some of its clusters is given up
    # in all, where it does not say itself.
    # DEPLOY_ROLLBACK_ON_PARTIAL.
    rollback_on_partial: false
    # Accepted, without effect: calls are repeated until they succeed.
    # DEPLOY_MAX_RETRIES.
    max_retries: 0
  # By the name that deployments use in target_envs. In the environment:
  #   CRM_CLUSTERS_JSON='{"oaas-1":{"url":"http://crm-1:8088"}}' (or an array
  #     with "name" in each), with the keys below, replaces this map;
  #   CRM_CLUSTERS=oaas-1,oaas-2 replaces it too, where CRM_CLUSTERS_JSON is not set;
  #   CRM_CLUSTER_OAAS_1_URL and, for the other keys below, _PROTOCOL, _TIMEOUT,
  #     _LABELS (zone=a,tier=edge), _TLS_CA_CERT_PATH and so on change oaas-1;
  #   CRM_OAAS_1_URL and CRM_OAAS_1_TOKEN do, too. Here words may be shortened to
  #     three letters or more where that fits one cluster only: CRM_PROD_EAST_URL
  #     is for production-east. A token that is for none of these clusters is for
  #     one of that very name that is added later;
  #   CRM_DEFAULT_URL (with CRM_DEFAULT_TIMEOUT and so on) makes one cluster named
  #     "default" where there is none. Without it, and where nothing else names
  #     clusters, the variables with a _URL above make them: oaas-1.
  clusters: {}
  #  oaas-1:
  #    # What the CRM calls itself; empty means the name above.
  #    cluster_name: ""
  #    # `url` may be written for `base_url`. https:// is what turns TLS on.
  #    base_url: https://crm-1:8088
  #    # http, grpc or auto; left out it is default_protocol, and grpc with kubernetes.
  #    protocol: http
  #    # Of one call; 0 means the default.
  #    timeout: 10s
  #    # How often a read is tried before it has failed.
  #    retry_attempts: 3
  #    # So many calls of the leader at once, and as many of everybody else.
  #    max_concurrency: 8
  #    # For selectors and spread constraints of deployments.
  #    labels: {zone: a}
  #    # Further names under which deployments may target it.
  #    environments: [edge]
  #    # A cluster of 200 takes twice as many units as one of 100; one of 0 takes
  #    # none that did not ask for it by name.
  #    weight: 100
  #    # No more units than that are placed there; 0 means what the CRM reports, or
  #    # no limit.
  #    capacity: 0
  #    authentication:
  #      # none, bearer (token), basic (username, password) or certificate. Left
  #      # out: a token from `secrets_dir` or CRM_<NAME>_TOKEN where there is one.
  #      auth_type: bearer
  #      token: ${CRM_TOKEN:-}
  #      username: ""
  #      password: ""
  #      # One file with the certificate and its key; or tls.client_cert_path.
  #      certificate_path: ""
  #    # A token may be given as `api_key` here, in place of authentication.
  #    api_key: ""
  #    # Without effect where base_url begins with http://, but that with `enabled`
  #    # no credentials are sent there. Files are read again when they change.
  #    tls:
  #      enabled: false
  #      # The authorities to trust; empty means the system's.
  #      ca_cert_path: ""
  #      client_cert_path: ""
  #      client_key_path: ""
  #      # Expected in the server's certificate; empty means the host that is called.
  #      server_name: ""
  #      # Trust any certificate.
  #      insecure: false
  #    # The Kubernetes in which a CRM that speaks gRPC makes its units. With it what
  #    # runs is changed in place, so that no object is lost; `oprc-pm clusters access`
  #    # prints the rights that this needs. Without a kubeconfig it is the one in
  #    # `secrets_dir`, else the service account of the pod that this node runs in. Where
  #    # `enabled` is false it is used if there is access; with true the cluster is not
  #    # called without it.
  #    kubernetes:
  #      enabled: false
  #      kubeconfig: ""
  #      # Empty means the kubeconfig's current one.
  #      context: ""
  #      # Of the CRM; empty means the context's, or the pod's own.
  #      namespace: ""

# Where web pages find objects.
gateway:
  # The platform's gateway, as http://gateway:80. Empty: /api/gateway/ answers 503.
  # GATEWAY_URL.
  url: ""
  # The gateways of single environments, for /api/gateway/env/NAME/. Other names get url,
  # or without it the first of these by name.
  # GATEWAY_URLS_JSON.
  urls: {}
  # So long it may take to answer, and then be silent.
  # GATEWAY_TIMEOUT.
  timeout: 30s
  # Larger request bodies are refused with 413.
  # GATEWAY_MAX_PAYLOAD_BYTES.
  max_payload_bytes: 52428800

# Classes that are written as scripts (docs/takeover.md).
scripts:
  # The platform's compiler, as http://compiler:3000. Empty: the paths for scripts and
  # artifacts answer 503.
  # OPRC_COMPILER_URL.
  compiler_url: ""
  # For one call of it.
  # OPRC_COMPILER_TIMEOUT.
  compiler_timeout: 2m
  # How often a build is tried again that the compiler did not answer.
  # OPRC_COMPILER_MAX_RETRIES.
  compiler_max_retries: 2
  # The folder for modules, which should outlive the node. Each node has its own, and asks
  # the others for what it lacks.
  # OPRC_ARTIFACT_DIR.
  artifact_dir: /data/wasm-modules
  # Where units find modules, as http://oprc-pm:8080/api/v1/artifacts. Empty: at this node.
  # OPRC_ARTIFACT_BASE_URL.
  artifact_base_url: ""

# What may be done to packages.
packages:
  # Deleting a package takes its deployments along where the request does not say
  # (?cascade=false keeps it from it).
  # PACKAGE_DELETE_CASCADE; SIGHUP.
  delete_cascade: false
  # Storing a package makes the deployments inside it where the request does not say
  # (?apply_deployments=false keeps it from it).
  # SIGHUP.
  apply_deployments: false

# Backups by schedule, and what a new cluster begins with (docs/nodes.md).
backup:
  # The leader makes one so long after the newest that is there, reads it back, and
  # then removes old ones; 0 means never.
  # SIGHUP.
  interval: 0s
  # Which backups of this cluster stay at a destination; 0 is no bound. The newest
  # always stays.
  retention:
    # SIGHUP.
    count: 30
    # SIGHUP.
    age: 0s
  # Where they go: a directory (shared by the nodes, or each leader fills its own),
  # S3-compatible storage, or both.
  directory: ""
  s3:
    # https:// is what turns TLS on.
    endpoint: ""
    # It must exist.
    bucket: ""
    prefix: oprc-pm
    region: us-east-1
    # Keys, and the session token of temporary ones, may be in files instead, which are
    # read again when they are needed.
    access_key: ""
    access_key_file: ""
    secret_key: ""
    secret_key_file: ""
    session_token: ""
    session_token_file: ""
    # In place of keys: a role that is assumed with the token in a file (web identity), as
    # AWS and MinIO give to pods.
    # AWS_WEB_IDENTITY_TOKEN_FILE.
    web_identity_token_file: ""
    # AWS_ROLE_ARN.
    role_arn: ""
    # In place of keys: the role of the machine, container or pod that this node is (AWS).
    instance_role: false
    # Where keys for a role come from; empty: from AWS.
    role_endpoint: ""
    # The bucket in the path of URLs instead of in the host's name. The same as
    # address_style: path.
    path_style: false
    # Where the bucket stands in URLs: host, path, or auto: in the host's name where the
    # store is known to want it there, and else in the path.
    address_style: auto
    # How the store is asked to encrypt: AES256 with its own key, aws:kms with that of
    # encryption_key_id or its default one, customer with the key in encryption_key_file,
    # which the store forgets: 32 bytes, as they are or in base64. Without that file such
    # backups are lost.
    encryption: ""
    encryption_key_id: ""
    encryption_key_file: ""
    tls:
      # The authorities to trust; empty means the system's.
      ca_cert_path: ""
      # Trust any certificate.
      insecure: false
  # At its first start, and never later, the control plane restores the newest intact
  # backup that is in directory or s3 (not in folders below), whatever its name and
  # whichever control plane made it. The log says which, and what was passed over.
  restore_if_empty: false
  # Of a backup that is restored through the API; it is held in memory meanwhile.
  # SIGHUP.
  max_restore_bytes: 268435456

# What a node tells about itself. Metrics are at /metrics of server.http_addr, and of metrics_port.
observability:
  # debug, info, warn or error. RUST_LOG counts with its bare level only.
  # LOG_LEVEL, RUST_LOG; SIGHUP.
  log_level: info
  # text or json.
  # LOG_FORMAT.
  log_format: text
  # A further port, on all addresses, for /metrics, /livez and /readyz alone. It answers
  # from the first moment of a start on, and however busy the API is. 0: there is none.
  # METRICS_PORT.
  metrics_port: 0
  # The collector that gets traces by OTLP over HTTP, as http://collector:4318. Port 4317,
  # where collectors take gRPC, stands for 4318 of the same host. Empty: nothing is traced.
  # OTEL_EXPORTER_OTLP_ENDPOINT, and further variables of OpenTelemetry (docs/operations.md).
  otlp_endpoint: ""
  # The share of requests that are traced, of those that come without a trace context. One
  # that has it says itself whether it is. OTEL_TRACES_SAMPLER and its _ARG.
  # SIGHUP.
  trace_ratio: 0.01
  # A Jaeger, where otlp_endpoint is empty: traces go to port 4318 of its host.
  jaeger_endpoint: ""
  # false: nothing is traced, whatever stands above.
  tracing_enabled: true
  # Accepted, without effect: there are always metrics.
  metrics_enabled: true

# The record of who did what (docs/security.md).
audit:
  # The folder for it: files of JSON lines, one for each change, denial and backup, with
  # who, when and what, and never what was sent. Each node needs a folder of its own,
  # outside data_dir. Empty: nothing is recorded.
  dir: ""
  # Requests that only read are recorded, too.
  reads: false
  # A file of this size is followed by another …
  file_bytes: 104857600
  # … and of these so many stay; 0: all.
  keep_files: 0
  # What happens when the disk takes no more. continue: changes are made, and how many
  # records are missing is recorded later. refuse: changes are answered with 503 until
  # they can be recorded; reads go on.
  on_full: continue

# Where events are posted to, by a name of your choice (docs/webhooks.md). Give them to all
# nodes: the one that leads sends. In the environment OPRC_WEBHOOKS, as JSON, replaces this map.
# SIGHUP.
webhooks: {}
#  pager:
#    # It may hold a token, so it is shown nowhere but for its host.
#    url: https://hooks.example.com/oprc
#    # A file with the secret that signs what is sent: whsec_ and 24 to 64 bytes in base64. It
#    # is read again when it changes. Several, each in a line, sign all: so one can be replaced.
#    secret_file: /etc/oprc-pm/webhook.secret
#    # Which events are sent: of any of these types (Normal, Warning, Alarm) …
#    types: [Warning, Alarm]
#    # … with any of these reasons, such as FailoverBraked; in all of them * stands for any text …
#    reasons: []
#    # … about any of these: deployment/shop-*, cluster/edge-1, package/*, node/*. Empty: all.
#    objects: []
#    # Networks of this machine, of the site or of the link where the receiver may be, such as
#    # 10.0.0.0/8. Elsewhere than there and in the Internet nothing is sent, whatever a name
#    # resolves to.
#    networks: []
#    # Send to an http:// address, too, where others can read what is sent.
#    allow_http: false
#    # The authorities of its certificate; empty: the system's.
#    ca_file: ""
#    # How long an answer is waited for.
#    timeout: 10s

# The program that this one takes the place of: field is the package manager of the
# platform in the field. Functions that say no min_scale then get one of 1, so that
# they keep a pod without calls; it changes no unit that runs. And deployments are answered
# with what they run and where, unless the request gives a ?view=.
compatible: ""
