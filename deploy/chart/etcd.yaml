# Values for an existing etcd. Change the endpoints and the user, and pass the file with -f.
# The Secret etcd-client must have the keys password, ca.crt, tls.crt and tls.key.
config:
  storage:
    type: etcd
    etcd:
      endpoints: [etcd-0.etcd:2379, etcd-1.etcd:2379, etcd-2.etcd:2379]
      username: oaas-pm
      tls: {ca_cert_path: /etc/etcd/ca.crt, client_cert_path: /etc/etcd/tls.crt, client_key_path: /etc/etcd/tls.key}
podPatch:
  spec:
    containers:
      - name: oprc-pm
        env: [{name: ETCD_PASSWORD, valueFrom: {secretKeyRef: {name: etcd-client, key: password}}}]
        volumeMounts: [{name: etcd, mountPath: /etc/etcd, readOnly: true}]
    volumes: [{name: etcd, secret: {secretName: etcd-client, defaultMode: 0440}}]
