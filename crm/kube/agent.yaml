# The agent that connects cluster {{.Cluster}} to oprc-pm. The Secret holds its token: keep this text out of git.
{{- if not .TokenOnly}}
{{- if not .NoPriority}}
# GKE admits the agent's priority only in a namespace with such a quota.
apiVersion: v1
kind: ResourceQuota
metadata: {{.Meta}}
spec:
  hard: {pods: "1000"}
  scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [system-cluster-critical]}]}
---
{{- end}}
apiVersion: v1
kind: ServiceAccount
metadata: {{.Meta}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{.Meta}}
rules:
{{.Rules}}- {apiGroups: [""], resources: ["namespaces"], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{.Meta}}
subjects: [{kind: ServiceAccount, name: {{.Name}}, namespace: {{json .Namespace}}}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{.Name}}}
---
{{- end}}
{{- if .Kubectl}}
# This makes the control plane and its admins the owners of this whole Kubernetes. Delete it to withdraw that consent.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{.Name}}, labels: {{.Labels}}}
subjects: [{kind: ServiceAccount, name: {{.Name}}, namespace: {{json .Namespace}}}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
---
{{- end}}
apiVersion: v1
kind: Secret
metadata: {{.Meta}}
stringData:
  token: {{json .Token}}
  ca.crt: {{json .Authorities}}
{{- if not .TokenOnly}}
{{- if not .NoVolume}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{.Meta}}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
{{- end}}
---
apiVersion: v1
kind: Service
metadata: {{.Meta}}
spec:
  selector: {{.Labels}}
  ports: [{name: modules, port: 80, targetPort: modules}]
---
{{- if not .NoNetworkPolicy}}
{{.Policy}}---
{{- end}}
apiVersion: apps/v1
kind: Deployment
metadata: {{.Meta}}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {{.Labels}}}
  template:
    metadata:
      labels: {{.Labels}}
      # A new token restarts the agent.
      annotations: {oprc-pm/token-sum: {{json .TokenSum}}}
    spec:
      serviceAccountName: {{.Name}}
      enableServiceLinks: false
{{- if not .NoPriority}}
      # The kubelet does not evict the agent, so the site can still be seen when its disk fills.
      priorityClassName: system-cluster-critical
      tolerations: [{key: node.kubernetes.io/disk-pressure, operator: Exists, effect: NoSchedule}]
{{- end}}
      securityContext: {runAsNonRoot: true, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: agent
        image: {{json .Image}}
        imagePullPolicy: IfNotPresent # the site may be offline when the pod starts
        command: [oprc-pm, agent]
        args:
        - {{print "--cluster=" .Cluster | json}}
        - {{print "--server=" .URL | json}}
        - {{print "--crm-url=" .CRMURL | json}}
        - --token-file=/secret/token
        - --ca-file=/secret/ca.crt
        - --modules-dir=/cache
        - --modules-addr=:8080
        ports: [{name: modules, containerPort: 8080}]
        livenessProbe: {tcpSocket: {port: modules}, periodSeconds: 20, timeoutSeconds: 5, failureThreshold: 6} # it needs no uplink
        resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {cpu: "1", memory: 256Mi}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: secret, mountPath: /secret, readOnly: true}
        - {name: cache, mountPath: /cache}
      volumes:
      - {name: secret, secret: {secretName: {{.Name}}}}
      - {name: cache, {{if .NoVolume}}emptyDir: {}{{else}}persistentVolumeClaim: {claimName: {{.Name}}}{{end}}}
{{- end}}
