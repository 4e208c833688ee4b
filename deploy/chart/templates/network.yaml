{{- if .Values.networkPolicy }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "oprc-pm.nodes" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}, {port: https}, {port: modules}]
    - from:
        - podSelector:
            matchLabels:
              {{- include "oprc-pm.nodes" . | nindent 14 }}
      ports: [{port: cluster}, {port: gossip}, {port: gossip-udp, protocol: UDP}]
    - ports: [{port: metrics}]
      {{- with .Values.monitoring.from }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
