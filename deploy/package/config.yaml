# Settings of this node. /usr/share/doc/oprc-pm/reference.yaml explains all there are.
#
#   systemctl enable --now oprc-pm     start it, now and with the machine
#   systemctl reload oprc-pm           read this file again
#   journalctl -u oprc-pm              its log

# As installed, the node runs alone, and only this machine reaches it. For three nodes, copy the
# folder that `oprc-pm tls issue node` writes to /etc/oprc-pm/tls, and set tls_dir, bootstrap_expect
# and join: https://github.com/oprc/oprc-pm/blob/main/docs/machines.md

cluster:
  data_dir: /var/lib/oprc-pm
  # bootstrap_expect: 3
  # join: [n1, n2, n3]

crm:
  # Tokens, certificates and kubeconfigs of clusters, in a folder for each, by its name.
  secrets_dir: /etc/oprc-pm/crm

server:
  # Plain HTTP is for this machine. With tls_dir, others use HTTPS on port 8443.
  http_addr: 127.0.0.1:8080
  # tls_dir: /etc/oprc-pm/tls
