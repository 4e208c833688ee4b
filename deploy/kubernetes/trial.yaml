# One node to try out, open to everybody who reaches it.
# make image PUSH=REPOSITORY sends the image to your registry, and prints its TAG. Then:
#
#   sed 's|registry.example.com/oprc-pm:TAG|REPOSITORY:TAG|' deploy/kubernetes/trial.yaml | kubectl apply -f -
#
# Made from deploy/chart by make manifests.
apiVersion: v1
kind: Namespace
metadata:
  name: oprc-pm
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: oprc-pm
      app.kubernetes.io/instance: "oprc-pm"
      app.kubernetes.io/component: node
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}, {port: https}, {port: modules}]
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: oprc-pm
              app.kubernetes.io/instance: "oprc-pm"
              app.kubernetes.io/component: node
      ports: [{port: cluster}, {port: gossip}, {port: gossip-udp, protocol: UDP}]
    - ports: [{port: metrics}]
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
  annotations:
    oprc.io/auth-mode: "off"
data:
  oprc-pm.yaml: |
    auth:
      mode: "off"
    cluster:
      advertise_host: ${POD_NAME}.oprc-pm-peers.oprc-pm
      advertise_ip: ${POD_IP}
      bootstrap_expect: 1
      data_dir: /data/node
      join:
      - oprc-pm-peers
      name: oprc-pm
      node_name: ${POD_NAME}
      security: "off"
    observability:
      log_format: json
      metrics_port: 9090
    scripts:
      artifact_base_url: http://oprc-pm-modules.oprc-pm.svc:8082/api/v1/artifacts
      artifact_dir: /data/wasm-modules
    server:
      drain_delay: 5s
      http_addr: 0.0.0.0:8080
---
# A node that is stopped looks whether it was scaled away, or comes back.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [oprc-pm], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: oprc-pm}
subjects:
  - {kind: ServiceAccount, name: oprc-pm, namespace: "oprc-pm"}
---
# For the nodes among themselves. The names must resolve before a node is ready, since none is
# before it has met the others.
apiVersion: v1
kind: Service
metadata:
  name: oprc-pm-peers
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/component: node
  ports:
    - {name: cluster, port: 7000}
    - {name: gossip, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
    - {name: metrics, port: 9090}
---
# For data grids, which download modules without a token and trust no private authority. Unready
# nodes serve them too, so that a data grid can start while the control plane has no quorum.
# A data grid asks only once, but tries every address of a name. So the Service is headless: behind
# one address, a dead node would fail its share of the downloads.
apiVersion: v1
kind: Service
metadata:
  name: oprc-pm-modules
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/component: node
  ports:
    - {name: modules, port: 8082, targetPort: modules}
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
spec:
  selector:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/component: node
  ports:
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: oprc-pm
  namespace: "oprc-pm"
  labels:
    app.kubernetes.io/name: oprc-pm
    app.kubernetes.io/instance: "oprc-pm"
    app.kubernetes.io/version: ""
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: oprc-pm-0.1.0
spec:
  serviceName: oprc-pm-peers
  replicas: 1
  # One after the other would never start again after all were lost.
  podManagementPolicy: Parallel
  # A node with a new volume is ready at once, but has no vote before it was healthy for 10 s.
  minReadySeconds: 20
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      app.kubernetes.io/name: oprc-pm
      app.kubernetes.io/instance: "oprc-pm"
      app.kubernetes.io/component: node
  template:
    metadata:
      annotations:
        checksum/config: f279cd0405c3acf33e2ec540d194bc11b4a314da4c826c52ce389521788c30bc
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: oprc-pm
        app.kubernetes.io/name: oprc-pm
    spec:
      containers:
      - args:
        - oprc-pm
        - server
        - --config
        - /etc/oprc-pm/oprc-pm.yaml
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: TMPDIR
          value: /data
        - name: OPRC_SCRIPTS_ARTIFACT_ADDR
          value: 0.0.0.0:8082
        - name: OPRC_AGENTS_IMAGE
          value: registry.example.com/oprc-pm:TAG
        image: registry.example.com/oprc-pm:TAG
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            exec:
              command:
              - oprc-pm
              - cluster
              - leave
              - --if-scaled-down
              - --timeout
              - 10s
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 10
          timeoutSeconds: 5
        name: oprc-pm
        ports:
        - containerPort: 8080
          name: http
        - containerPort: 8082
          name: modules
        - containerPort: 7000
          name: cluster
        - containerPort: 7946
          name: gossip
        - containerPort: 7946
          name: gossip-udp
          protocol: UDP
        - containerPort: 9090
          name: metrics
        readinessProbe:
          failureThreshold: 6
          httpGet:
            path: /readyz
            port: metrics
          periodSeconds: 1
          timeoutSeconds: 2
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /data
          name: data
        - mountPath: /etc/oprc-pm
          name: config
          readOnly: true
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: oprc-pm
      terminationGracePeriodSeconds: 45
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/instance: oprc-pm
            app.kubernetes.io/name: oprc-pm
        maxSkew: 1
        nodeTaintsPolicy: Honor
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/instance: oprc-pm
            app.kubernetes.io/name: oprc-pm
        maxSkew: 1
        nodeTaintsPolicy: Honor
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - name: config
        projected:
          defaultMode: 288
          sources:
          - configMap:
              name: oprc-pm
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: "1Gi"
