{{- if .Values.crm.url }}
{{- $name := include "oprc-pm.name" . }}
{{- $there := .Values.crm.namespace | default .Release.Namespace }}
# What `oprc-pm clusters access` prints: units are changed in place, so that no object is lost.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}-crm, namespace: {{ $there | quote }}}
rules:
- {apiGroups: ["oaas.io"], resources: ["classruntimes"], verbs: [get, patch]}
- {apiGroups: ["apps"], resources: ["deployments"], verbs: [get, list, create, patch, delete]}
- {apiGroups: ["apps"], resources: ["replicasets"], verbs: [delete]}
- {apiGroups: [""], resources: ["pods"], verbs: [list, delete]}
- {apiGroups: [""], resources: ["pods/portforward"], verbs: [create, get]}
- {apiGroups: ["serving.knative.dev"], resources: ["services"], verbs: [list]}
- {apiGroups: [""], resources: ["persistentvolumeclaims"], verbs: [get, create, patch, delete]}
- {apiGroups: [""], resources: ["pods/log"], verbs: [get]}
- {apiGroups: ["apps"], resources: ["deployments"], verbs: [watch]}
- {apiGroups: [""], resources: ["pods"], verbs: [watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}-crm, namespace: {{ $there | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-crm}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
