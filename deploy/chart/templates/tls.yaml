{{- if has .Values.tls.source (list "generate" "cert-manager") }}
{{- /* Before anything else, since nodes need the Secrets; the rights first. */ -}}
{{- $hook := "annotations: {helm.sh/hook: \"pre-install,pre-upgrade\", helm.sh/hook-weight: \"-10\", helm.sh/hook-delete-policy: \"before-hook-creation,hook-succeeded\"}" -}}
{{ include "oprc-pm.syncRights" (list . "-tls-first" $hook) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "oprc-pm.metadata" (list . "-tls-first") | nindent 2 }}
  {{ $hook | replace "-10" "-5" }}
spec:
  {{- include "oprc-pm.syncJob" (list . "-tls-first") | nindent 2 }}
---
{{ include "oprc-pm.syncRights" (list . "-tls" "") }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "oprc-pm.metadata" (list . "-tls") | nindent 2 }}
spec:
  schedule: "17 3 * * 0"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      {{- include "oprc-pm.syncJob" (list . "-tls") | nindent 6 }}
{{- end }}
{{- if eq .Values.tls.source "cert-manager" }}
{{- $name := include "oprc-pm.name" . }}
{{- if not (and .Values.tls.issuer.nodes .Values.tls.issuer.api) }}
{{- fail "tls.source cert-manager needs tls.issuer.nodes and tls.issuer.api; the first should vouch for nothing else, since who has its certificates is a node" }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "oprc-pm.metadata" (list . "-nodes") | nindent 2 }}
spec:
  secretName: {{ $name }}-nodes
  dnsNames: [server.{{ $name }}]
  usages: [digital signature, server auth, client auth]
  issuerRef: {kind: {{ .Values.tls.issuer.kind }}, name: {{ .Values.tls.issuer.nodes | quote }}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "oprc-pm.metadata" (list . "-api") | nindent 2 }}
spec:
  secretName: {{ $name }}-api
  {{- $names := list }}
  {{- $addresses := list }}
  {{- range include "oprc-pm.hosts" . | fromJsonArray }}
    {{- if regexMatch "^[0-9.]+$|:" . }}
      {{- $addresses = append $addresses . }}
    {{- else }}
      {{- $names = append $names . }}
    {{- end }}
  {{- end }}
  dnsNames: {{ $names | toJson }}
  ipAddresses: {{ $addresses | toJson }}
  usages: [digital signature, server auth]
  issuerRef: {kind: {{ .Values.tls.issuer.kind }}, name: {{ .Values.tls.issuer.api | quote }}}
{{- end }}
