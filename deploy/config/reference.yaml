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
# when VAR is not set. In settings marked "Protects" it is also an error when VAR is empty,
# because that could turn a protection off or select another target.
# $${ stands for ${. Durations are 500ms, 30s, 5m, 7d, or a bare
# number of seconds; sizes are numbers of bytes, 8MiB or 8MB. Unknown keys are errors.
#
# SIGHUP makes a node read its settings again: those marked with "SIGHUP" apply at once, the
# log names others that have changed, which wait for a restart, and an invalid file changes
# nothing.

# This section configures the HTTP API.
server:
  # The API listens on this HOST:PORT; port 0 lets the system choose. You can set `host` and
  # `port` (SERVER_HOST, SERVER_PORT) instead. If SERVER_HOST is not an address of this machine,
  # the API listens on all addresses.
  # Flag --http-addr; OPRC_HTTP_ADDR; Protects.
  http_addr: 0.0.0.0:8080
  # The API listens for HTTPS on this address, in addition to http_addr, so that clients can
  # switch one by one. If empty, HTTPS is off.
  # Flag --https-addr; OPRC_HTTPS_ADDR; Protects.
  https_addr: ""
  # These are the certificates that https_addr presents and accepts.
  tls:
    # This PEM file holds the certificate and any intermediate certificates.
    cert_file: ""
    # This file holds the certificate's key. If empty, the key is read from cert_file.
    key_file: ""
    # This file holds the authorities for client certificates. A client certificate is optional,
    # but one from another authority is refused. If empty, no client certificate is requested.
    client_ca_file: ""
  # This is the folder that `oprc-pm tls issue node` wrote for this node. It changes the defaults
  # to those of a secured node: the certificates and gossip keys in the folder, https_addr
  # 0.0.0.0:8443, cluster.security require, auth.mode enforce, and http_addr 127.0.0.1:8080. Over
  # etcd, http_addr keeps its default, because the nodes call each other there.
  # Flag --tls-dir; OPRC_TLS_DIR; Protects.
  tls_dir: ""
  # If true, the defaults of auth.mode and cluster.security are off, so anybody who reaches the
  # node may do everything. It cannot be combined with tls_dir.
  # Flag --insecure; OPRC_INSECURE.
  insecure: false
  # The node uses at most this many processors at once; 0 means all that are available.
  # SERVER_WORKERS.
  workers: 0
  # A graceful shutdown takes at most this long in total.
  # SIGHUP.
  shutdown_timeout: 15s
  # After a node is told to stop, it keeps serving requests for this long before it shuts down.
  # Meanwhile it reports that it is not ready, and closes each connection after the response. Set
  # this longer than load balancers need to notice (Kubernetes: 5s). A second SIGTERM cuts the
  # delay short.
  # SIGHUP.
  drain_delay: 0s
  # This directory holds other web pages, such as the platform's own, with an index.html. They
  # are served on all paths that the API does not use, and the console moves from / to /console/.
  # STATIC_DIR.
  static_dir: ""
  # Larger request bodies are refused with 413.
  # SIGHUP.
  max_body_bytes: 8388608
  # A request whose request line and headers together exceed this size is refused with 431.
  max_header_bytes: 16384
  # This timeout applies to reading a whole request, counted from its first byte. The upload of
  # a module may take longer, and may pause for this long.
  read_timeout: 30s
  # This timeout applies to writing a response, or one part of a long list or a module.
  write_timeout: 30s
  # An idle connection is closed after this long. Set it longer than the idle timeout of your
  # load balancers (60s to 10m), or they will send requests on closed connections.
  idle_timeout: 11m
  # A read or a write may wait this long for the store. It then fails with 503, or with 504 if
  # the write may have been committed.
  # SIGHUP.
  request_timeout: 10s
  # The node serves this many connections at once. On additional connections it serves only
  # probes and metrics, and returns 503 for everything else.
  # SIGHUP.
  max_conns: 4096
  # This limits the connections from one client address, in the same way as max_conns; 0 means no
  # limit. Behind a proxy that does not identify its clients (X-Forwarded-For, Forwarded), all
  # clients share one address.
  # SIGHUP; Protects.
  max_conns_per_ip: 0
  # The node handles this many requests at once; additional ones get 503.
  # SIGHUP.
  max_in_flight: 2048
  # These rate limits apply per caller and per node.
  rates:
    # A caller may send this many reads per second; 0 means no limit.
    # SIGHUP; Protects.
    reads_per_second: 0
    # A caller may send this many writes per second; 0 means no limit.
    # SIGHUP; Protects.
    writes_per_second: 0
  # These are the networks of trusted proxies, such as 10.0.0.0/8, separated by commas. A request
  # from such a proxy is attributed to the client in X-Forwarded-For, and may carry a token over
  # plain HTTP.
  # SIGHUP.
  trusted_proxies: []
  # The node serves this many watch streams at once; additional ones get 503.
  # SIGHUP.
  max_watchers: 1024
  # Web pages from these origins may use the API. Separate origins such as https://ui.example.com
  # with commas; * allows all and "" allows none. With reads, pages from any origin may read.
  # Pages from this service may always read and write, and pages from the browser's own machine
  # may always write.
  # Protects.
  cors_allow_origin: ""
  # Browsers reach the API at this URL, including any path prefix that a proxy adds, for example
  # https://pm.example.com/oprc. If empty, it is derived from each request (Host,
  # X-Forwarded-Host, X-Forwarded-Prefix).
  public_url: ""

# This section controls access to the API (docs/security.md).
auth:
  # With enforce, a request without the required role is refused. With off, every request is
  # allowed. With observe, every request is allowed too, but those that enforce would refuse are
  # counted and logged. With auto, a caller on loopback is treated as under off, and every other
  # caller as under enforce; so is every caller if server.public_url or server.trusted_proxies is
  # set. Each node has its own mode, so that you can secure a running control plane node by node.
  # Flag --auth-mode; Protects.
  mode: auto
  # This file lists grants and tokens, such as those of the first admin. The leader keeps them in
  # sync with the file. Give it to all nodes.
  # Protects.
  grants_file: ""
  # These are the identity providers, each under a name of your choice: a provider's user ann is
  # NAME:ann here. The environment variable OPRC_AUTH_ISSUERS (JSON) replaces this map.
  issuers: {}
  #  corp:
  #    # This must match the issuer (iss) in its tokens exactly.
  #    # Protects.
  #    url: https://login.example.com
  #    # People sign in through this client of the issuer. The redirect URL is
  #    # https://NODE/api/v1/login/NAME/callback for the console, and http://127.0.0.1/callback with
  #    # any port for `oprc-pm login`. If empty, people cannot sign in.
  #    client_id: ""
  #    # This is the secret of that client, if the issuer requires one.
  #    client_secret: ""
  #    # If client_id has a secret, `oprc-pm login` uses this second client, which has none.
  #    cli_client_id: ""
  #    # This is the secret of cli_client_id, for issuers such as Google that require one even from
  #    # desktop programs. Nodes disclose it to anyone.
  #    cli_client_secret: ""
  #    # These scopes are requested at sign-in, in addition to openid. Some issuers report groups only
  #    # if a scope asks for them.
  #    scopes: []
  #    # Programs, such as CI jobs and Kubernetes service accounts, may present tokens for one of
  #    # these audiences (aud). If empty, no such tokens are accepted.
  #    # Protects.
  #    audiences: [oprc-pm]
  #    # This claim, in the token or from UserInfo, lists a user's groups.
  #    # Protects.
  #    groups_claim: groups
  #    # The issuer's keys are fetched from this URL. If empty, it is discovered from url.
  #    # Protects.
  #    jwks_url: ""
  #    # This file holds the token for jwks_url, if one is required. Kubernetes requires a pod's
  #    # token: /var/run/secrets/kubernetes.io/serviceaccount/token
  #    jwks_token_file: ""
  #    # This file holds the issuer's keys, for cases where they cannot be fetched. It is reread when
  #    # it changes.
  #    # Protects.
  #    jwks_file: ""
  #    # This file holds the authorities for the issuer's certificate. If empty, the system's are
  #    # used.
  #    # Protects.
  #    ca_file: ""

# This section sets how nodes discover and identify each other.
cluster:
  # The node appears under this name in lists and logs. If empty, the host name is used.
  # Flag --node-name; OPRC_NODE_NAME.
  node_name: ""
  # This directory holds all of the node's persistent state.
  # Flag --data-dir; OPRC_DATA_DIR; Protects.
  data_dir: ./data
  # The node listens here for Raft and node-to-node calls.
  # Flag --cluster-addr; OPRC_CLUSTER_ADDR; Protects.
  cluster_addr: 0.0.0.0:7000
  # The node listens here for discovery (gossip), over TCP and UDP.
  # Flag --gossip-addr; OPRC_GOSSIP_ADDR; Protects.
  gossip_addr: 0.0.0.0:7946
  # Other nodes reach this node at this name or address. A DNS name is kept as a name and
  # resolved on every dial. If empty, it is derived from cluster_addr and gossip_addr.
  # Flag --advertise-host; OPRC_ADVERTISE_HOST.
  advertise_host: ""
  # Gossip needs the IP address of advertise_host. If empty, it is looked up in DNS. Where
  # addresses change on every start, DNS may not know the address yet, or may still return the
  # previous one.
  advertise_ip: ""
  # This names the control plane in the certificates of its nodes. Each node presents a
  # certificate for server.NAME and requires the same from its peers. Use the same name on all
  # nodes.
  # Protects.
  name: oprc
  # Sets the encryption between nodes, on cluster_addr and gossip_addr: off, accept (sends
  # plaintext, accepts both), send (sends encrypted, accepts both) or require. Each step is
  # compatible with the one before and the one after it. In a running control plane, move all
  # nodes by one step before you start the next (docs/security.md). With auto, a node that has
  # the TLS files and the gossip keys uses require. A node without them opens both ports on
  # loopback only, and refuses to start if it has an address or a peer elsewhere.
  # Protects.
  security: auto
  # The TLS files are required if security is accept, send or require.
  tls:
    # This PEM file holds the certificate and any intermediate certificates.
    cert_file: ""
    # This file holds the certificate's key. If empty, the key is read from cert_file.
    key_file: ""
    # This file holds the trusted certificate authorities. They should sign node certificates only.
    ca_file: ""
  # This file holds gossip keys, one per line, as created by `oprc-pm tls gossip-key`. The first
  # key encrypts; all keys decrypt. The file is required together with the TLS files, and is
  # reread when it changes.
  gossip_keys_file: ""
  # The node contacts these seeds to discover its peers. Each is the HOST or HOST:PORT of a
  # gossip_addr; a DNS name may resolve to many nodes. In an environment variable, separate them
  # with commas.
  # Flag --join; OPRC_JOIN; Protects.
  join: []
  # This many nodes must discover each other before they form a new control plane. Use the same
  # value on all nodes. Once the control plane exists, the value only affects
  # autopilot.min_quorum. With 1, a node bootstraps alone; but if join is set and leads to
  # anything other than the node itself, the node waits to be added.
  # Flag --bootstrap-expect; OPRC_BOOTSTRAP_EXPECT; Protects.
  bootstrap_expect: 1
  # Autopilot controls how the leader manages the servers. Regardless of these settings, a node
  # that was replaced by one with the same name and an empty disk is removed once its replacement
  # is a voter.
  autopilot:
    # If true, servers that have been silent for longer than dead_server_threshold are removed, one
    # at a time and only while all other servers are healthy. A server that comes back later is
    # added again. A server whose vote went to a new server is removed regardless.
    # Protects.
    cleanup_dead_servers: true
    # Protects.
    dead_server_threshold: 5m
    # A server is healthy only if it has heard from the leader within this time.
    last_contact_threshold: 1s
    # A server is healthy only if it is at most this many log entries behind.
    max_trailing_logs: 250
    # A new server becomes a voter after it has been healthy for this long. A voter that has been
    # unhealthy for this long may have to give up its vote first.
    server_stabilization_time: 10s
    # Autopilot never removes a server if fewer than this many voters would remain. 0 means a
    # majority of bootstrap_expect or of the current voters, whichever is larger. It does not keep
    # a lost voter from giving up its vote to a new server.
    # Protects.
    min_quorum: 0

# This section configures the replicated log.
raft:
  # Selects the log store: wal (segment files), boltdb (one file) or auto. With auto, an existing
  # data directory keeps its store, and a new one uses wal.
  log_store: auto
  # A follower that has not heard from the leader for this long suspects that the leader has
  # failed.
  heartbeat_timeout: 500ms
  # A candidate waits this long for votes.
  election_timeout: 500ms
  # A leader steps down if it has not heard from a majority for this long.
  leader_lease_timeout: 400ms
  # An idle leader resends the commit index to its followers at this interval. A follower that
  # missed an update lags behind by at most this long.
  commit_timeout: 500ms
  # The node checks at this interval whether to take a snapshot.
  snapshot_interval: 30s
  # The node takes a snapshot once this many entries have been applied since the last one.
  snapshot_threshold: 8192
  # After a snapshot, this many log entries are kept for followers that are slightly behind.
  trailing_logs: 10240
  # A server that is too far behind for the log receives a snapshot. Until it has caught up, up
  # to this much extra log is kept for it, if the disk has room. With 0, no extra log is kept,
  # and a server on a slow link may need one snapshot after another.
  # SIGHUP.
  catch_up_log_bytes: 1073741824
  # This setting is accepted but has no effect: writes are never throttled for a server that is
  # catching up.
  catch_up_limit_writes: true

# This section applies to the disk that holds data_dir. Where free space is given both as a
# percentage and as a size, the smaller one applies.
disk:
  # Free space is checked at this interval.
  interval: 5s
  # With less free space than this, a node warns in its log, in a metric and with an event.
  # SIGHUP.
  alarm_percent: 15
  # SIGHUP.
  alarm_bytes: 2147483648
  # With less free space than this, a node counts as unable to write. If the leader or a majority
  # of the nodes is unable to write, the leader refuses writes (disk_full, 507); reads still
  # work.
  # SIGHUP.
  refuse_percent: 5
  # SIGHUP.
  refuse_bytes: 536870912
  # This much space is reserved in a file, and released when the node becomes unable to write, so
  # that operations in progress can finish. 0 reserves nothing.
  reserve_bytes: 33554432
  # A leader steps down if a write to its log takes longer than this.
  stall_timeout: 3s
  # If true, the log file is rewritten at every start, to reclaim the space of deleted entries.
  # Flag --compact.
  compact_at_start: false

# This section selects where documents are stored.
storage:
  # With raft, documents are replicated among the nodes. With memory, they exist only in this
  # process and are lost when it exits. With etcd, they are stored in a shared etcd
  # (docs/etcd.md). You can write `storage_type` instead of `type`. If the type is not set but
  # etcd.endpoints is, a new node uses etcd, and a node with documents in its data directory
  # keeps using raft.
  # Flag --storage; STORAGE_TYPE; Protects.
  type: raft
  # This section is read only if type is etcd.
  etcd:
    # ETCD_ENDPOINTS; Protects.
    endpoints:
      - localhost:2379
    # ETCD_KEY_PREFIX; Protects.
    key_prefix: /oaas/pm
    # ETCD_USERNAME.
    username: ""
    # ETCD_PASSWORD.
    password: ""
    # ETCD_TIMEOUT.
    timeout: 30s
    # TLS is on if it is enabled here, if a certificate is set, or if an endpoint starts with
    # https://.
    tls:
      # ETCD_TLS_ENABLED; Protects.
      enabled: false
      # This file holds the trusted certificate authorities. If empty, the system's are used.
      # ETCD_CA_CERT_PATH; Protects.
      ca_cert_path: ""
      # ETCD_CLIENT_CERT_PATH; Protects.
      client_cert_path: ""
      # ETCD_CLIENT_KEY_PATH.
      client_key_path: ""
      # The server's certificate must have this name. If empty, the host that is called is expected.
      server_name: ""
      # If true, any certificate is trusted.
      # ETCD_TLS_INSECURE.
      insecure: false
    # A node loses leadership after it has been silent for this long. Use whole seconds.
    session_ttl: 10s
    # These limits must not exceed etcd's own --max-txn-ops and --max-request-bytes.
    max_txn_ops: 128
    max_request_bytes: 1572864
  memory: {}

# This section configures the clusters that deployments run in. The clusters listed here are
# registered when this node is the leader. You can add more through the API at run time.
crm:
  # This cluster is used for new deployments and for requests that name no cluster. If `clusters`
  # is not empty, it must be one of them. An environment variable that names none of them has no
  # effect.
  # CRM_DEFAULT_CLUSTER; Protects.
  default_cluster: ""
  # This protocol is used for clusters that do not set their own: http, grpc or auto. With auto,
  # a CRM is called over HTTP until it turns out to speak gRPC, and always over gRPC after that.
  # CRM_DEFAULT_PROTOCOL.
  default_protocol: auto
  # Each CRM is probed at this interval, and a site five times less often. A failed probe is retried after a second.
  # A silent site is Unhealthy after 15 times this value, and at most 45s, so its failover begins that much later.
  # Below 3s, the loss of a node can make its sites Unhealthy.
  # CRM_HEALTH_CHECK_INTERVAL.
  health_check_interval: 3s
  # This setting is accepted but has no effect: health responses come from the probes.
  # CRM_HEALTH_CACHE_TTL.
  health_cache_ttl: 0s
  circuit_breaker:
    # After this many consecutive failures, the breaker opens and the CRM is no longer called.
    # CRM_CIRCUIT_BREAKER_FAILURE_THRESHOLD.
    failure_threshold: 5
    # The breaker stays open for this long before it allows one trial call, but never for more than
    # 10s, so that a recovery is noticed. A higher value acts like 10s.
    # CRM_CIRCUIT_BREAKER_TIMEOUT.
    timeout: 60s
    # The wait doubles after each failed trial call, up to this value or 10s, whichever is less.
    # CRM_CIRCUIT_BREAKER_RETRY_TIMEOUT.
    retry_timeout: 300s
  # This directory has one subdirectory per cluster, named after it, with any of the files token,
  # password, tls.crt, tls.key, ca.crt and kubeconfig. They are read when needed and reread when
  # they change. Settings in `clusters` take precedence over these files, and the files over
  # CRM_<NAME>_TOKEN.
  # CRM_SECRETS_DIR; Protects.
  secrets_dir: ""
  # Planning uses these values where deployments and CRMs give none.
  planning:
    # By default, a deployment is planned to be available for this fraction of the time.
    availability: 0.99
    # By default, a cluster is assumed to be available for this fraction of the time.
    cluster_availability: 0.99
    # A deployment that names no cluster runs in at most this many clusters.
    max_clusters: 50
    # One replica of a function is assumed to serve this many requests per second.
    replica_throughput: 100
  # Failover moves deployments that opted in away from a lost cluster.
  failover:
    # Deployments leave a cluster after it has been unhealthy for this long.
    # Protects.
    toleration: 5m
    # At most this many deployments are moved per minute.
    # Protects.
    max_evictions_per_minute: 100
    # A cluster must be healthy for this long before deployments may return to it.
    recovery: 30s
  # Drift detection compares the units in each CRM with the recorded ones.
  drift:
    # Each cluster is checked for drift at this interval, and a site ten times less often.
    interval: 30s
    # Sets what happens to orphans, which are units that the control plane has no record of:
    # report, adopt (adopts those that a deployment needs and reports the rest) or remove (removes
    # those that are certainly ours).
    orphan_policy: report
    # An orphan is removed only after it has been seen for this long.
    # Protects.
    orphan_grace: 1m
  # This section controls how units are deployed to clusters.
  deploy:
    # If true, a deployment that cannot start in some of its clusters is rolled back in all of
    # them. A deployment can override this.
    # DEPLOY_ROLLBACK_ON_PARTIAL.
    rollback_on_partial: false
    # This setting is accepted but has no effect: calls are retried until they succeed.
    # DEPLOY_MAX_RETRIES.
    max_retries: 0
  # Clusters are listed under the names that deployments use in target_envs. These environment
  # variables also configure them:
  #   CRM_CLUSTERS_JSON='{"oaas-1":{"url":"http://crm-1:8088"}}' (or an array
  #     with a "name" in each item) replaces this map, and uses the same keys.
  #   CRM_CLUSTERS=oaas-1,oaas-2 also replaces it, unless CRM_CLUSTERS_JSON is set.
  #   CRM_CLUSTER_OAAS_1_URL changes oaas-1. For the other keys, use _PROTOCOL,
  #     _TIMEOUT, _LABELS (zone=a,tier=edge), _TLS_CA_CERT_PATH and so on.
  #   CRM_OAAS_1_URL and CRM_OAAS_1_TOKEN also change it. In these two, you can
  #     shorten words to three or more letters if only one cluster matches:
  #     CRM_PROD_EAST_URL applies to production-east. A token that matches no
  #     cluster is kept for a cluster with exactly that name that is added later.
  #   CRM_DEFAULT_URL (with CRM_DEFAULT_TIMEOUT and so on) creates a cluster named
  #     "default" if there are no clusters. If it is not set and nothing else names
  #     clusters, each of the _URL variables above creates one, such as oaas-1.
  clusters: {}
  #  oaas-1:
  #    # This is the name that the CRM uses for itself. If empty, it is the cluster's key in this map.
  #    cluster_name: ""
  #    # You can write `url` instead of `base_url`. A URL that starts with https:// turns TLS on.
  #    base_url: https://crm-1:8088
  #    # The protocol is http, grpc or auto. If omitted, it is grpc when kubernetes is configured, and
  #    # otherwise default_protocol.
  #    protocol: http
  #    # This timeout applies to each call; 0 means the default.
  #    timeout: 10s
  #    # A read is attempted this many times before it fails.
  #    retry_attempts: 3
  #    # This limits the leader's concurrent calls. All other callers share a second limit of the same
  #    # size.
  #    max_concurrency: 8
  #    # Deployments use these labels in selectors and spread constraints.
  #    # Protects.
  #    labels: {zone: a}
  #    # Deployments can also target the cluster under these names.
  #    # Protects.
  #    environments: [edge]
  #    # Only protected deployments are placed in a protected cluster. Removing this setting does not end
  #    # the protection; `oprc-pm clusters protect --off` does.
  #    # Protects.
  #    protected: false
  #    # A cluster with weight 200 gets twice as many units as one with weight 100. A cluster with
  #    # weight 0 gets only the units of deployments that name it.
  #    weight: 100
  #    # At most this many units are placed in the cluster. 0 means the capacity that the CRM reports,
  #    # or no limit if it reports none.
  #    # Protects.
  #    capacity: 0
  #    authentication:
  #      # The type is none, bearer (token), basic (username, password) or certificate. If omitted, the
  #      # node sends the token from `secrets_dir` or CRM_<NAME>_TOKEN, if there is one.
  #      auth_type: bearer
  #      token: ${CRM_TOKEN:-}
  #      username: ""
  #      password: ""
  #      # This file holds both the certificate and its key. You can use tls.client_cert_path instead.
  #      certificate_path: ""
  #    # You can give a token here as `api_key` instead of using authentication.
  #    api_key: ""
  #    # If base_url starts with http://, these settings have no effect, except that `enabled` stops
  #    # credentials from being sent there. The files are reread when they change.
  #    tls:
  #      # Protects.
  #      enabled: false
  #      # This file holds the trusted certificate authorities. If empty, the system's are used.
  #      # Protects.
  #      ca_cert_path: ""
  #      # Protects.
  #      client_cert_path: ""
  #      client_key_path: ""
  #      # The server's certificate must have this name. If empty, the host that is called is expected.
  #      server_name: ""
  #      # If true, any certificate is trusted.
  #      insecure: false
  #    # This gives access to the Kubernetes cluster in which a gRPC CRM creates its units. With that
  #    # access, running units are changed in place, so that no objects are lost; `oprc-pm clusters
  #    # access` prints the required permissions. If no kubeconfig is set, the node uses the one in
  #    # `secrets_dir`, or else the service account of its own pod. If `enabled` is false, the access
  #    # is used when it is available. If it is true, the cluster is not called without it.
  #    kubernetes:
  #      # Protects.
  #      enabled: false
  #      # Protects.
  #      kubeconfig: ""
  #      # If empty, the kubeconfig's current context is used.
  #      # Protects.
  #      context: ""
  #      # This is the CRM's namespace. If empty, the context's namespace is used, or the pod's own.
  #      # Protects.
  #      namespace: ""

# This section configures the agents through which sites connect (docs/sites.md).
agents:
  # Sites reach the API at this URL, for example https://pm.example.com:8443. If empty, oprc-pm
  # clusters join uses server.public_url, or else its own --server.
  url: ""
  # Sites run this image of oprc-pm. If empty, oprc-pm clusters join needs --image. In
  # a directly connected cluster, the guards of new deployments run it too (docs/disks.md).
  image: ""
  # Agents trust the authorities in this PEM file, in addition to the public ones. Connected agents
  # learn a change of the file within seconds. If empty, they get api-ca.crt from the folder of
  # server.tls.cert_file, where oprc-pm tls issue puts it.
  ca_file: ""

# This section configures the gateway through which web pages reach objects.
gateway:
  # This is the platform's gateway, for example http://gateway:80. If empty, /api/gateway/
  # returns 503.
  # GATEWAY_URL; Protects.
  url: ""
  # These are the gateways of individual environments, for /api/gateway/env/NAME/. Other names
  # use url or, if that is empty, the first of these gateways in name order.
  # GATEWAY_URLS_JSON; Protects.
  urls: {}
  # The gateway may take this long to respond, and may then pause for this long.
  # GATEWAY_TIMEOUT.
  timeout: 30s
  # Larger request bodies are refused with 413.
  # GATEWAY_MAX_PAYLOAD_BYTES.
  max_payload_bytes: 52428800

# This section configures classes that are written as scripts (docs/takeover.md).
scripts:
  # This is the platform's compiler, for example http://compiler:3000. If empty, the paths for
  # scripts return 503.
  # OPRC_COMPILER_URL.
  compiler_url: ""
  # This timeout applies to each call to the compiler.
  # OPRC_COMPILER_TIMEOUT.
  compiler_timeout: 2m
  # If the compiler does not respond, a build is retried this many times.
  # OPRC_COMPILER_MAX_RETRIES.
  compiler_max_retries: 2
  # Each node stores modules in wasm-modules below this directory, which should outlive the node.
  # If empty, the node uses cluster.data_dir, and also finds the modules below /data/wasm-modules.
  # OPRC_ARTIFACT_DIR; Protects.
  artifact_dir: ""
  # A node refuses further modules when its modules take this much space, or when its disk would
  # become short of space (see the section disk). Nothing is removed by itself.
  artifact_max_bytes: 10737418240
  # If set, this plain HTTP port serves GET /api/v1/artifacts/ID and nothing else, for data grids.
  # It has connection limits of its own, as high as those of the API.
  artifact_addr: ""
  # Units download modules from this URL, for example http://oprc-pm:8082/api/v1/artifacts. If
  # empty, they download them from this node's server.http_addr. Several nodes need one URL.
  # OPRC_ARTIFACT_BASE_URL.
  artifact_base_url: ""

# This section sets the defaults for storing and deleting packages.
packages:
  # If true, deleting a package also deletes its deployments by default. A request can opt out
  # with ?cascade=false.
  # PACKAGE_DELETE_CASCADE; SIGHUP.
  delete_cascade: false
  # If true, storing a package also creates its embedded deployments by default. A request can
  # opt out with ?apply_deployments=false.
  # SIGHUP.
  apply_deployments: false

# This section configures scheduled backups, and the restore at a control plane's first start
# (docs/operations.md).
backup:
  # When the newest backup is this old, the leader creates a new one, reads it back, and then
  # removes old ones. If empty, it does that each hour, provided that there is a destination.
  # 0 turns scheduled backups off.
  # SIGHUP; Protects.
  interval: ""
  # Retention limits the backups of this control plane that are kept at each destination; 0 means
  # no limit. The backups of the default schedule, those after revocations, and all others are
  # counted separately. The newest backup is always kept.
  retention:
    # SIGHUP; Protects.
    count: 30
    # SIGHUP.
    age: 0s
  # Backups go to this directory, to S3-compatible storage, or to both. The nodes can share the
  # directory; otherwise each leader writes to its own. The backups of deployments' objects go to
  # the folder objects there, even without an interval. For those, the nodes must share the directory.
  # Protects.
  directory: ""
  s3:
    # An endpoint that starts with https:// turns TLS on.
    # Protects.
    endpoint: ""
    # The bucket must already exist.
    # Protects.
    bucket: ""
    # Protects.
    prefix: oprc-pm
    region: us-east-1
    # The keys, and the session token of temporary keys, can be given in files instead. The files
    # are reread when they are needed.
    access_key: ""
    access_key_file: ""
    secret_key: ""
    secret_key_file: ""
    session_token: ""
    session_token_file: ""
    # Instead of using keys, the node can assume a role with the token in this file (web identity).
    # AWS and MinIO offer this to pods.
    # AWS_WEB_IDENTITY_TOKEN_FILE.
    web_identity_token_file: ""
    # AWS_ROLE_ARN.
    role_arn: ""
    # If true, the node uses the AWS role of its machine, container or pod instead of keys.
    instance_role: false
    # This endpoint issues the keys for a role. If empty, they come from AWS.
    # Protects.
    role_endpoint: ""
    # If true, the bucket name goes in the URL's path instead of the host name. This is the same as
    # address_style: path.
    path_style: false
    # Sets where the bucket name goes in URLs: host, path or auto. With auto, it goes in the host
    # name if the store is known to require that, and otherwise in the path.
    address_style: auto
    # Selects server-side encryption. AES256 uses the store's own key. aws:kms uses the key in
    # encryption_key_id, or the default key. customer uses the key in encryption_key_file (32
    # bytes, raw or in base64). The store does not keep a customer key: if you lose that file, you
    # lose the backups.
    # Protects.
    encryption: ""
    # Protects.
    encryption_key_id: ""
    encryption_key_file: ""
    tls:
      # This file holds the trusted certificate authorities. If empty, the system's are used.
      # Protects.
      ca_cert_path: ""
      # If true, any certificate is trusted.
      insecure: false
  # If true, the control plane restores a backup at its first start, and never later. It picks
  # the newest intact backup in directory or s3 (not in subdirectories), regardless of its name
  # and of the control plane that created it. The log shows which backup was restored and which
  # were skipped.
  # Protects.
  restore_if_empty: false
  # This limits the size of a backup that is restored through the API. The backup is held in
  # memory during the restore.
  # SIGHUP.
  max_restore_bytes: 268435456

# This section configures logs, metrics and traces. Metrics are served at /metrics, on
# server.http_addr and on metrics_port.
observability:
  # The level is debug, info, warn or error. From RUST_LOG, only the global level is used.
  # LOG_LEVEL, RUST_LOG; SIGHUP.
  log_level: info
  # The format is text or json.
  # LOG_FORMAT.
  log_format: text
  # This additional port serves only /metrics, /livez and /readyz, on all addresses. It responds
  # from the very start of the process, however busy the API is. 0 turns it off.
  # METRICS_PORT.
  metrics_port: 0
  # Traces are sent to this collector with OTLP over HTTP, for example http://collector:4318.
  # Port 4317, the gRPC port of collectors, is replaced by 4318 on the same host. If empty,
  # nothing is traced. OTEL_EXPORTER_OTLP_ENDPOINT and other OpenTelemetry variables also apply
  # (docs/operations.md).
  otlp_endpoint: ""
  # This fraction of the requests without a trace context is traced. For other requests, the
  # trace context decides. OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG also set it.
  # SIGHUP.
  trace_ratio: 0.01
  # If otlp_endpoint is empty, traces go to port 4318 on the host of this Jaeger endpoint.
  jaeger_endpoint: ""
  # If false, nothing is traced, regardless of the other settings.
  tracing_enabled: true
  # This setting is accepted but has no effect: metrics are always on.
  metrics_enabled: true

# This section configures the audit log, which records who did what (docs/security.md).
audit:
  # The directory of the audit log. Its files hold one JSON line for each change, denial and
  # backup, with the caller, the time and the action, but never the request body. Each node needs
  # its own directory, outside data_dir. If empty, nothing is recorded.
  # Protects.
  dir: ""
  # If true, read-only requests are recorded too.
  # Protects.
  reads: false
  # When an audit file reaches this size, a new one is started.
  file_bytes: 104857600
  # This many audit files are kept; 0 keeps all.
  keep_files: 0
  # Sets what happens when the disk is full. With continue, changes are still made, and the
  # number of missing records is recorded later. With refuse, changes fail with 503 until they
  # can be recorded again; reads still work.
  # Protects.
  on_full: continue

# Events are posted to these webhooks, each under a name of your choice (docs/webhooks.md).
# Configure them on all nodes, because the current leader sends the events. The environment
# variable OPRC_WEBHOOKS (JSON) replaces this map.
# SIGHUP.
webhooks: {}
#  pager:
#    # The URL may contain a token, so only its host is ever shown.
#    url: https://hooks.example.com/oprc
#    # With cloudevents, each event is one signed request, for programs. With slack, events become
#    # short messages for an incoming webhook of Slack or Mattermost, and secret_file is optional.
#    format: cloudevents
#    # This file holds the secret that signs each delivery: whsec_ followed by 24 to 64 bytes in
#    # base64. It is reread when it changes. If it has several secrets, one per line, each of them
#    # signs, so that you can rotate them.
#    secret_file: /etc/oprc-pm/webhook.secret
#    # Only events of these types (Normal, Warning, Alarm) are sent. If empty, all types are sent.
#    types: [Warning, Alarm]
#    # Only events with one of these reasons, such as FailoverBraked, are sent; * matches any text.
#    # If empty, all reasons are sent.
#    reasons: []
#    # Only events about one of these objects are sent, such as deployment/shop-*, cluster/edge-1,
#    # package/* or node/*. If empty, events about all objects are sent.
#    # Protects.
#    objects: []
#    # The receiver may be in these loopback, private or link-local networks, such as 10.0.0.0/8.
#    # Events are sent only to these networks and to public addresses, whatever a name resolves to.
#    networks: []
#    # If true, an http:// URL is allowed, although the events can then be intercepted.
#    allow_http: false
#    # This file holds the authorities for the receiver's certificate. If empty, the system's are
#    # used.
#    # Protects.
#    ca_file: ""
#    # The node waits this long for a response.
#    timeout: 10s

# Set this to field if oprc-pm replaces the platform's legacy package manager. Functions
# without a min_scale then get a min_scale of 1, so that they keep a pod when idle; running
# units are not changed. Responses also show what each deployment runs and where, unless the
# request sets ?view=.
compatible: ""
