{{- /* The name of everything, as the chart of the platform's own package manager makes it. */ -}}
{{- define "oprc-pm.name" -}}
{{- if contains .Chart.Name .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name .Chart.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- /* What tells the release's nodes from all other pods. */ -}}
{{- define "oprc-pm.nodes" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: node
{{- end -}}

{{- /* Name, namespace and labels of an object: (list $ SUFFIX). */ -}}
{{- define "oprc-pm.metadata" -}}
{{- $ := index . 0 -}}
name: {{ include "oprc-pm.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: {{ $.Chart.Name }}
  app.kubernetes.io/instance: {{ $.Release.Name | quote }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* metadata with the labels by which Prometheus' operator finds what is for it. */}}
{{- define "oprc-pm.monitored" -}}
{{- $metadata := include "oprc-pm.metadata" . | fromYaml -}}
{{- $_ := set $metadata "labels" (merge (dict) (index . 0).Values.monitoring.labels $metadata.labels) -}}
{{- toYaml $metadata -}}
{{- end -}}

{{- define "oprc-pm.image" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- if not (and .Values.image.repository $tag) -}}
{{- fail "set image.repository and image.tag: the image is in no public registry. `make image PUSH=registry.example.com/oprc-pm` sends it to yours, and prints its tag" -}}
{{- end -}}
{{- /* helm lint goes on after fail, and wants YAML. */ -}}
{{- .Values.image.repository | default "REPOSITORY" }}:{{ $tag | default "TAG" -}}
{{- end -}}

{{- /* What runs with no more than "restricted" allows. */ -}}
{{- define "oprc-pm.podSecurity" -}}
{runAsNonRoot: true, {{ if not .Values.openshift }}runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, {{ end }}fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
{{- end -}}
{{- define "oprc-pm.containerSecurity" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end -}}

{{- /* The names under which clients reach the API. */ -}}
{{- define "oprc-pm.hosts" -}}
{{- $name := include "oprc-pm.name" . -}}
{{- $ns := .Release.Namespace -}}
{{- concat (list $name (printf "%s.%s" $name $ns) (printf "%s.%s.svc" $name $ns) (printf "*.%s-peers.%s" $name $ns) "localhost" "127.0.0.1" (.Values.agents).host) .Values.tls.hosts | compact | uniq | toJson -}}
{{- end -}}

{{- /* The URL at which sites reach the API, or nothing. */ -}}
{{- define "oprc-pm.agentsURL" -}}
{{- if dig "agents" "url" "" .Values.config -}}
{{- .Values.config.agents.url -}}
{{- else if (.Values.agents).host -}}
https://{{ .Values.agents.host }}{{ if ne (int (.Values.agents.port | default 443)) 443 }}:{{ .Values.agents.port }}{{ end }}
{{- else if and .Values.ingress.enabled .Values.ingress.tlsSecret (not (contains "*" .Values.ingress.host)) -}}
https://{{ .Values.ingress.host }}
{{- end -}}
{{- end -}}

{{- /* The address at which a node serves modules, and its port. */ -}}
{{- define "oprc-pm.modulesAddr" -}}
{{- dig "scripts" "artifact_addr" "" .Values.config | default "0.0.0.0:8082" -}}
{{- end -}}
{{- define "oprc-pm.modulesPort" -}}
{{- include "oprc-pm.modulesAddr" . | splitList ":" | last -}}
{{- end -}}
