{{- /* enforce where nothing else was ever said: an upgrade keeps what runs. */ -}}
{{- define "oprc-pm.mode" -}}
{{- if kindIs "bool" .Values.auth.mode -}}
{{- /* Helm reads off without quotes as false. */ -}}
off
{{- else if .Values.auth.mode -}}
{{- .Values.auth.mode -}}
{{- else -}}
{{- $runs := lookup "v1" "ConfigMap" .Release.Namespace (include "oprc-pm.name" .) -}}
{{- dig "metadata" "annotations" "oprc.io/auth-mode" "enforce" $runs -}}
{{- end -}}
{{- end -}}

{{- /* Under which name the nodes know this Kubernetes: an issuer has one. */ -}}
{{- define "oprc-pm.gitopsIssuer" -}}
{{- $name := "kubernetes" -}}
{{- range $other, $issuer := dig "auth" "issuers" dict .Values.config -}}
{{- if eq (toString $issuer.url) $.Values.gitops.issuer -}}
{{- $name = $other -}}
{{- end -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- /* Not empty if the nodes believe Kubernetes who the pod of gitops is. */ -}}
{{- define "oprc-pm.gitopsAccount" -}}
{{- /* Without the parentheses an upgrade with the values of an earlier chart would fail. */ -}}
{{- if and (.Values.gitops).enabled (not .Values.gitops.tokenSecret) (ne (include "oprc-pm.mode" .) "off") -}}
{{ include "oprc-pm.gitopsIssuer" . }}:system:serviceaccount:{{ .Release.Namespace }}:{{ include "oprc-pm.name" . }}-gitops
{{- end -}}
{{- end -}}

{{- /* Who may do what from the start, as a file; empty: nobody. */ -}}
{{- define "oprc-pm.grants" -}}
{{- $all := pick .Values.auth "grants" "tokens" -}}
{{- with include "oprc-pm.gitopsAccount" . -}}
{{- $_ := set $all "grants" (append $all.grants (dict "principal" . "role" "operator")) -}}
{{- end -}}
{{- if or $all.grants $all.tokens }}{{ toYaml $all }}{{ end -}}
{{- end -}}

{{- /* The nodes' settings. */ -}}
{{- define "oprc-pm.config" -}}
{{- $name := include "oprc-pm.name" . -}}
{{- $mode := include "oprc-pm.mode" . -}}
{{- $tls := ne .Values.tls.source "none" -}}
{{- /* A repair is rendered without a cluster, so it can't look up the mode that runs. */ -}}
{{- if and (ne $mode "off") (not $tls) (not .Values.repair) -}}
{{- fail (printf "auth.mode %s needs encryption: set tls.source to generate, cert-manager or secret, or auth.mode to off, which lets everybody in who reaches the API" $mode) -}}
{{- end -}}
server:
  # Only for this pod itself where the API is for those who show who they are.
  http_addr: {{ ternary "127.0.0.1:8080" "0.0.0.0:8080" (eq $mode "enforce") }}
  drain_delay: 5s
  {{- if $tls }}
  https_addr: 0.0.0.0:8443
  tls:
    cert_file: /etc/oprc-pm/api/tls.crt
    key_file: /etc/oprc-pm/api/tls.key
  {{- end }}
cluster:
  name: {{ $name }}
  node_name: ${POD_NAME}
  data_dir: /data/node
  {{- /* One node is alone if all that it finds is itself, which the first Service cannot tell. */}}
  join: [{{ if ne (int .Values.replicas) 1 }}{{ $name }}-join, {{ end }}{{ $name }}-peers]
  advertise_host: ${POD_NAME}.{{ $name }}-peers.{{ .Release.Namespace }}
  # DNS would tell the address before, or none, for as long as it keeps answers.
  advertise_ip: ${POD_IP}
  # The same for three nodes and for five: from one to the other no pod restarts.
  bootstrap_expect: {{ min 3 (.Values.replicas | default 3) }}
  {{- if $tls }}
  security: require
  tls:
    cert_file: /etc/oprc-pm/nodes/tls.crt
    key_file: /etc/oprc-pm/nodes/tls.key
    ca_file: /etc/oprc-pm/nodes/ca.crt
  gossip_keys_file: /etc/oprc-pm/gossip/gossip.keys
  {{- else }}
  security: "off"
  {{- end }}
observability:
  log_format: json
  metrics_port: 9090
scripts:
  artifact_dir: /data/wasm-modules
  # Documents hold this URL, and data grids in any namespace download from it.
  artifact_base_url: http://{{ $name }}-modules.{{ .Release.Namespace }}.svc:{{ include "oprc-pm.modulesPort" . }}/api/v1/artifacts
auth:
  mode: {{ $mode | quote }}
{{- if ne $mode "off" }}
  {{- if include "oprc-pm.grants" . }}
  grants_file: /etc/oprc-pm/grants.yaml
  {{- end }}
  {{- if and (include "oprc-pm.gitopsAccount" .) (not (hasKey (dig "auth" "issuers" dict .Values.config) (include "oprc-pm.gitopsIssuer" .))) }}
  issuers:
    kubernetes:
      url: {{ .Values.gitops.issuer | quote }}
      audiences: [oprc-pm]
      jwks_url: https://kubernetes.default.svc/openid/v1/jwks
      jwks_token_file: /var/run/secrets/kubernetes.io/serviceaccount/token
      ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
  {{- end }}
audit:
  dir: /data/audit
{{- end }}
{{- if or .Values.crm.url .Values.crmSecrets }}
crm:
  {{- if .Values.crmSecrets }}
  secrets_dir: /etc/oprc-pm/crm
  {{- end }}
  {{- if .Values.crm.url }}
  default_cluster: {{ .Values.crm.name | quote }}
  clusters:
    {{ .Values.crm.name | quote }}:
      base_url: {{ .Values.crm.url | quote }}
      kubernetes: {enabled: true, namespace: {{ .Values.crm.namespace | default .Release.Namespace | quote }}}
  {{- end }}
{{- end }}
{{- with .Values.backup }}
{{- if or (toString .interval) .s3 .restoreIfEmpty }}
backup:
  {{- with toString .interval }}
  interval: {{ . | quote }}
  {{- end }}
  restore_if_empty: {{ .restoreIfEmpty }}
  {{- $files := dict }}
  {{- if .secret }}
  {{- $files = dict "access_key_file" "/etc/oprc-pm/backup/access_key" "secret_key_file" "/etc/oprc-pm/backup/secret_key" }}
  {{- end }}
  {{- with merge (deepCopy .s3) $files }}
  s3:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
{{- end -}}
