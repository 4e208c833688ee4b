# The values of the chart. docs/kubernetes.md explains the installation. A wrong name or
# value is refused (values.schema.json).

# Where your nodes get the image: `make image PUSH=REPOSITORY` sends it there, and prints its tag.
image:
  repository: ""
  # Empty: that of the release, which only a released chart knows.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# 1, 3 or 5 nodes; 0 stops all and keeps their volumes.
replicas: 3

# Each node's. Volumes are always kept, also when the release is uninstalled.
volume:
  size: 10Gi
  # Empty: the cluster's default.
  storageClass: ""

resources:
  requests: {cpu: 250m, memory: 512Mi}
  # No limit of CPU: a node that is throttled loses elections.
  limits: {memory: 2Gi}

# Any setting of deploy/config/reference.yaml; it overrides the chart's own. This example lets pods
# sign in with their service account, as edge:system:serviceaccount:NAMESPACE:NAME:
#   auth:
#     issuers:
#       edge:
#         url: https://kubernetes.default.svc.cluster.local  # kubectl get --raw /.well-known/openid-configuration
#         audiences: [oprc-pm]
#         jwks_url: https://kubernetes.default.svc/openid/v1/jwks
#         jwks_token_file: /var/run/secrets/kubernetes.io/serviceaccount/token
#         ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
config: {}

# The platform's runtime manager (CRM) beside this control plane. Its url is enough, such as
# http://oprc-crm:8088: then it is a cluster that deployments run in, and the nodes may
# change its units in place. Further clusters: config.crm.clusters.
crm:
  url: ""
  name: default
  # Where it makes its units. Empty: the release's.
  namespace: ""
  # If url names a Service of this Kubernetes, admit only the nodes to the CRM's pods. Turn this off
  # while another package manager must call the CRM too.
  networkPolicy: true

# The credentials of clusters: cluster's name: name of a Secret with any of the keys token,
# password, tls.crt, tls.key, ca.crt and kubeconfig.
crmSecrets: {}

# Who may do what (docs/security.md).
auth:
  # enforce, observe or off. Empty: what runs already, and enforce in a new installation.
  mode: ""
  # Who has which role from the start, and tokens by their hashes, as
  # `oprc-pm token create NAME --role ROLE --grants-file FILE` writes both.
  grants: []
  tokens: []

tls:
  # generate: a Job makes all certificates and renews them, every week.
  # cert-manager: `issuer` makes them. none: nothing is encrypted, which needs auth.mode off.
  # secret: you create these Secrets yourself:
  #   oprc-pm-nodes   tls.crt, tls.key, ca.crt: a server and client certificate for server.oprc-pm,
  #                   from an authority that signs nothing else
  #   oprc-pm-api     tls.crt, tls.key: for the names by which clients reach the Service
  #   oprc-pm-gossip  gossip.keys: a line from `oprc-pm tls gossip-key`
  source: generate
  # For cert-manager: kind, and the names of those for the nodes among themselves and for clients.
  issuer: {kind: Issuer, nodes: "", api: ""}
  # Further names and addresses under which clients reach the API.
  hosts: []

backup:
  # The time between two, such as 24h. Empty means each hour if s3 is set, and 0 means never.
  interval: ""
  # The settings of backup.s3: endpoint, bucket, prefix, region ...
  s3: {}
  # Name of a Secret with access_key and secret_key.
  secret: ""
  # Begin with the newest backup where there are no volumes yet. Stop the installation that
  # made it first.
  restoreIfEmpty: false

# The Service through which clients and the ingress reach the API.
service:
  # Traefik takes its settings for the backend from here (docs/sites.md).
  annotations: {}

ingress:
  enabled: false
  className: ""
  host: ""
  # Name of the Secret with the certificate for host. With auth.mode enforce it is required, because
  # clients send tokens, unless tlsTerminatedUpstream is true.
  tlsSecret: ""
  # Set this if TLS ends before the Ingress, such as at a cloud's load balancer.
  tlsTerminatedUpstream: false
  annotations: {}

# How the agents of sites reach the nodes (docs/sites.md). Without a host they use the ingress, if
# that has a tlsSecret.
agents:
  # A DNS name of yours. The chart then publishes the API through a LoadBalancer Service,
  # and adds the name to the API's certificate. Point the name at that Service.
  host: ""
  # Its port. On k3s, Traefik holds 443.
  port: 443
  # For that Service.
  annotations: {}
  # Name of a Secret whose ca.crt has the authorities that agents trust beside the public ones.
  # Empty: the Secret with the API's certificate.
  caSecret: ""

# A route of the Gateway API, where there are parentRefs. With auth.mode enforce it needs
# Gateway API 1.4, or the experimental channel of 1.1 to 1.3.
gateway:
  parentRefs: []
  hostnames: []

monitoring:
  # For Prometheus' operator: where the nodes' metrics are, and the alerts on them, which
  # docs/operations.md explains.
  serviceMonitor: false
  rules: false
  labels: {}
  # A ConfigMap with the dashboards, labelled grafana_dashboard, as Grafana's sidecar wants it.
  dashboards: false
  # Who may read the metrics, as `from` of a NetworkPolicy; empty: everybody.
  from: []

gitops:
  # A pod that keeps packages, deployments and clusters as resources in Kubernetes say; these need
  # the chart oprc-pm-crds first.
  enabled: false
  # Where it looks for them: NAMESPACE: PROJECT. Empty: in the release's, for the default project.
  namespaces: {}
  # The namespaces among those whose resources may write protected deployments and clusters.
  releasers: []
  # How Kubernetes calls itself in tokens of its pods:
  # kubectl get --raw /.well-known/openid-configuration
  issuer: https://kubernetes.default.svc.cluster.local
  # In place of such a token, one of the control plane: name of a Secret with the key token.
  tokenSecret: ""
  # Secret with the authority of the API (ca.crt), where tls.source is not generate. Empty: that
  # with its certificate.
  caSecret: ""

# A pod that runs one command on the volume of a stopped node, such as {node: 1, command: check}.
# Use it only with `helm template`, as docs/recovery.md shows. `helm install` and `helm upgrade`
# refuse it. Do not put it into a values file.
repair: {}

# Nodes talk among themselves, and nobody else to their ports for that.
networkPolicy: true

# OpenShift gives pods a user and a group of the project's own range: the chart then names none.
openshift: false

# Merged over the pods (metadata, spec) of the nodes; of containers, volumes, variables and
# other lists, entries of the same name are merged.
podPatch: {}
