{{- /* What `tls sync` may do, and as whom: (list $ SUFFIX ANNOTATIONS). */ -}}
{{- define "oprc-pm.syncRights" -}}
{{- $ := index . 0 -}}
{{- $name := include "oprc-pm.name" $ -}}
{{- $own := print $name (index . 1) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "oprc-pm.metadata" (list $ (index . 1)) | nindent 2 }}
  {{- with index . 2 }}
  {{- . | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "oprc-pm.metadata" (list $ (index . 1)) | nindent 2 }}
  {{- with index . 2 }}
  {{- . | nindent 2 }}
  {{- end }}
rules:
  # A right to create cannot be bound to names.
  - {apiGroups: [""], resources: [secrets, configmaps], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-authorities, {{ $name }}-nodes, {{ $name }}-api, {{ $name }}-gossip], verbs: [get, patch]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-ca], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "oprc-pm.metadata" (list $ (index . 1)) | nindent 2 }}
  {{- with index . 2 }}
  {{- . | nindent 2 }}
  {{- end }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $own }}}
subjects:
  - {kind: ServiceAccount, name: {{ $own }}, namespace: {{ $.Release.Namespace | quote }}}
{{- end -}}

{{- /* A Job that makes what is missing and renews what is old: (list $ SUFFIX). */ -}}
{{- define "oprc-pm.syncJob" -}}
{{- $ := index . 0 -}}
backoffLimit: 4
ttlSecondsAfterFinished: 600
template:
  spec:
    restartPolicy: Never
    serviceAccountName: {{ include "oprc-pm.name" $ }}{{ index . 1 }}
    enableServiceLinks: false
    securityContext: {{ include "oprc-pm.podSecurity" $ }}
    {{- with $.Values.image.pullSecrets }}
    imagePullSecrets:
      {{- range . }}
      - name: {{ . | quote }}
      {{- end }}
    {{- end }}
    containers:
      - name: tls
        image: {{ include "oprc-pm.image" $ }}
        imagePullPolicy: {{ $.Values.image.pullPolicy }}
        args:
          - oprc-pm
          - tls
          - sync
          - {{ include "oprc-pm.name" $ }}
          {{- if eq $.Values.tls.source "cert-manager" }}
          - --gossip-only
          {{- else }}
          {{- range include "oprc-pm.hosts" $ | fromJsonArray }}
          - {{ print "--host=" . | quote }}
          {{- end }}
          {{- end }}
        resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 128Mi}}
        securityContext: {{ include "oprc-pm.containerSecurity" $ }}
{{- end -}}
