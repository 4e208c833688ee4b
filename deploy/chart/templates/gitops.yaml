{{- if (.Values.gitops).enabled }}
{{- $ := . }}
{{- $name := include "oprc-pm.name" . }}
{{- $tls := ne .Values.tls.source "none" }}
{{- $token := ne (include "oprc-pm.mode" .) "off" }}
{{- $namespaces := .Values.gitops.namespaces | default (dict .Release.Namespace "") }}
{{- $global := printf "%s-%s-gitops" .Release.Namespace $name }}
# One pod, a client like any other, keeps the control plane as resources say.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "oprc-pm.metadata" (list . "-gitops") | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: {{ .Chart.Name }}
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
      app.kubernetes.io/component: gitops
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: {{ $name }}-gitops
      enableServiceLinks: false
      securityContext: {{ include "oprc-pm.podSecurity" . }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      containers:
        - name: gitops
          image: {{ include "oprc-pm.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - oprc-pm
            - gitops
            - --server={{ ternary (printf "https://%s:8443" $name) (printf "http://%s:8080" $name) $tls }}
            {{- range $namespace, $project := $namespaces }}
            - --namespace={{ $namespace }}{{ with $project }}={{ . }}{{ end }}
            {{- end }}
            {{- with .Values.gitops.releasers }}
            - --releasers={{ join "," . }}
            {{- end }}
            {{- if $tls }}
            - --ca-file=/etc/oprc-pm/ca.crt
            {{- end }}
            {{- if $token }}
            - --token-file=/etc/oprc-pm/token
            {{- end }}
          resources: {requests: {cpu: 20m, memory: 64Mi}, limits: {memory: 512Mi}}
          securityContext: {{ include "oprc-pm.containerSecurity" . }}
          {{- if or $tls $token }}
          volumeMounts:
            - {name: access, mountPath: /etc/oprc-pm, readOnly: true}
          {{- end }}
      {{- if or $tls $token }}
      volumes:
        - name: access
          projected:
            defaultMode: 0440
            sources:
              {{- if eq .Values.tls.source "generate" }}
              - configMap: {name: {{ $name }}-ca, items: [{key: ca.crt, path: ca.crt}]}
              {{- else if $tls }}
              - secret: {name: {{ .Values.gitops.caSecret | default (print $name "-api") | quote }}, items: [{key: ca.crt, path: ca.crt}]}
              {{- end }}
              {{- if .Values.gitops.tokenSecret }}
              - secret: {name: {{ .Values.gitops.tokenSecret | quote }}, items: [{key: token, path: token}]}
              {{- else if $token }}
              # Renewed by Kubernetes, and read again.
              - serviceAccountToken: {audience: oprc-pm, expirationSeconds: 3600, path: token}
              {{- end }}
      {{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "oprc-pm.metadata" (list . "-gitops") | nindent 2 }}
---
# Whether a resource is deleted, or the definition of all, decides what becomes of its documents.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $global }}}
rules:
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [opackages.pm.oaas.io, oclassdeployments.pm.oaas.io, oclusters.pm.oaas.io]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $global }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $global }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-gitops, namespace: {{ .Release.Namespace | quote }}}
{{- range $namespace, $_ := $namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $global }}, namespace: {{ $namespace | quote }}}
rules:
  - {apiGroups: [pm.oaas.io], resources: [opackages, oclassdeployments, oclusters], verbs: [get, list, watch, patch]}
  - {apiGroups: [pm.oaas.io], resources: [opackages/status, oclassdeployments/status, oclusters/status], verbs: [patch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $global }}, namespace: {{ $namespace | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $global }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-gitops, namespace: {{ $.Release.Namespace | quote }}}
{{- end }}
{{- end }}
