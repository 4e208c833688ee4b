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
{{- /* Behind any other name, the nodes may reach the CRM through an ingress, which the policy would cut off. */}}
{{- if and .Values.crm.networkPolicy (regexMatch `^https?://([^./:\[]+|[^./]+\.[^./]+\.svc(\.[^/:]*)?)(:[0-9]+)?(/|$)` .Values.crm.url) }}
---
# The CRM runs any image for any caller, so this admits only the nodes to it, and the agent of a later join.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}-crm, namespace: {{ $there | quote }}}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/component: crm}}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}}}
      podSelector:
        matchLabels:
          {{- include "oprc-pm.nodes" . | nindent 10 }}
    - podSelector: {matchLabels: {app.kubernetes.io/name: oprc-pm-agent}}
{{- end }}
{{- end }}
