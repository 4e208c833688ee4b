{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "oprc-pm.monitored" (list . "") | nindent 2 }}
spec:
  # Every node by itself, ready or not.
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ .Chart.Name }}
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
  endpoints:
    - port: metrics
{{- end }}

{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "oprc-pm.monitored" (list . "") | nindent 2 }}
spec:
  {{- .Files.Get "monitoring/alerts.yaml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboards }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- $metadata := include "oprc-pm.metadata" (list . "-dashboards") | fromYaml }}
  {{- $_ := set $metadata.labels "grafana_dashboard" "1" }}
  {{- toYaml $metadata | nindent 2 }}
data:
  {{- range $name, $_ := .Files.Glob "monitoring/*.json" }}
  {{ base $name }}: {{ $.Files.Get $name | quote }}
  {{- end }}
{{- end }}
