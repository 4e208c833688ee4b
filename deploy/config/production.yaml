# One of three nodes that keep everything themselves: oprc-pm server --profile production
#
# It holds what differs from the defaults, which reference.yaml explains. What is of this place
# comes from a file on top (--config), from variables or flags: the others to meet
# (cluster.join), the certificates (--tls-dir), the clusters, where backups go.

cluster:
  data_dir: /var/lib/oprc-pm
  bootstrap_expect: 3

observability:
  log_format: json
