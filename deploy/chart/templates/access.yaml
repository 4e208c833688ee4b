{{- $name := include "oprc-pm.name" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
---
# A node that is stopped looks whether it was scaled away, or comes back.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
