{{- $name := include "oprc-pm.name" . }}
{{- $secure := eq (include "oprc-pm.mode" .) "enforce" }}
{{- if .Values.ingress.enabled }}
{{- /* A repair is rendered without a cluster, so it can't look up the mode that runs. */}}
{{- if and $secure (not .Values.ingress.tlsSecret) (not .Values.ingress.tlsTerminatedUpstream) (not .Values.repair) }}
{{- fail "an Ingress without TLS would carry tokens unencrypted: set ingress.tlsSecret, or set ingress.tlsTerminatedUpstream=true if TLS ends before the Ingress, such as at a load balancer" }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
  annotations:
    {{- /* Watchers wait for longer than nginx does, and the nodes bound bodies themselves. */}}
    {{- $own := dict "nginx.ingress.kubernetes.io/proxy-read-timeout" "3600" "nginx.ingress.kubernetes.io/proxy-body-size" "0" }}
    {{- if $secure }}
    {{- $_ := set $own "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS" }}
    {{- end }}
    {{- mergeOverwrite $own (.Values.ingress.annotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - {secretName: {{ . | quote }}, hosts: [{{ required "ingress.host is needed with ingress.tlsSecret" $.Values.ingress.host | quote }}]}
  {{- end }}
  rules:
    - http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ $name }}, port: {name: {{ ternary "https" "http" $secure }}}}}
      {{- with .Values.ingress.host }}
      host: {{ . | quote }}
      {{- end }}
{{- end }}
{{- /* A repair is rendered without a cluster, so it can't see which kinds are served. */}}
{{- if and .Values.gateway.parentRefs (not .Values.repair) }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
spec:
  parentRefs:
    {{- toYaml .Values.gateway.parentRefs | nindent 4 }}
  {{- with .Values.gateway.hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    # Watchers stay for as long as they like; all else has its bounds in the program.
    - timeouts: {request: 0s}
      backendRefs:
        - {name: {{ $name }}, port: {{ ternary 8443 8080 $secure }}}
{{- if $secure }}
{{- /* helm template knows no cluster, and gets v1. */}}
{{- $version := "v1" }}
{{- $served := .Capabilities.APIVersions }}
{{- if and ($served.Has "gateway.networking.k8s.io/v1/HTTPRoute") (not ($served.Has "gateway.networking.k8s.io/v1/BackendTLSPolicy")) }}
{{- if not ($served.Has "gateway.networking.k8s.io/v1alpha3/BackendTLSPolicy") }}
{{- fail "gateway.parentRefs needs the kind BackendTLSPolicy, since the nodes take tokens over HTTPS only: install Gateway API 1.4 or later, or the experimental channel of 1.1 to 1.3, or use ingress.enabled" }}
{{- end }}
{{- $version = "v1alpha3" }}
{{- end }}
---
apiVersion: gateway.networking.k8s.io/{{ $version }}
kind: BackendTLSPolicy
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
spec:
  targetRefs:
    - {group: "", kind: Service, name: {{ $name }}, sectionName: https}
  validation:
    hostname: {{ $name }}.{{ .Release.Namespace }}.svc
    # `generate` makes it; else it holds ca.crt, the authority of the API's certificate.
    caCertificateRefs:
      - {group: "", kind: ConfigMap, name: {{ $name }}-ca}
{{- end }}
{{- end }}
