# For the nodes among themselves. The names must resolve before a node is ready, since none is
# before it has met the others.
apiVersion: v1
kind: Service
metadata:
  {{- include "oprc-pm.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "oprc-pm.nodes" . | nindent 4 }}
  ports:
    - {name: cluster, port: 7000}
    - {name: gossip, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
    - {name: metrics, port: 9090}
{{- if ne (int .Values.replicas) 1 }}
---
# Where nodes meet first. Its address is there before them and stays; DNS keeps for half a
# minute that a node is not there yet, or where it was.
apiVersion: v1
kind: Service
metadata:
  {{- include "oprc-pm.metadata" (list . "-join") | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "oprc-pm.nodes" . | nindent 4 }}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip}
{{- end }}
---
# For data grids, which download modules without a token and trust no private authority. Unready
# nodes serve them too, so that a data grid can start while the control plane has no quorum.
# A data grid asks only once, but tries every address of a name. So the Service is headless: behind
# one address, a dead node would fail its share of the downloads.
apiVersion: v1
kind: Service
metadata:
  {{- include "oprc-pm.metadata" (list . "-modules") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "oprc-pm.nodes" . | nindent 4 }}
  ports:
    - {name: modules, port: {{ include "oprc-pm.modulesPort" . }}, targetPort: modules}
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
  {{- with (.Values.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    {{- include "oprc-pm.nodes" . | nindent 4 }}
  ports:
    {{- if ne (include "oprc-pm.mode" .) "enforce" }}
    - {name: http, port: 8080, targetPort: http}
    {{- end }}
    {{- if ne .Values.tls.source "none" }}
    - {name: https, port: 8443, targetPort: https}
    {{- end }}
{{- if (.Values.agents).host }}
{{- if ne (include "oprc-pm.mode" .) "enforce" }}
{{- fail "agents.host publishes the whole API, and so needs auth.mode enforce" }}
{{- end }}
---
# For the agents of sites: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "oprc-pm.metadata" (list . "-agents") | nindent 2 }}
  {{- with .Values.agents.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  selector:
    {{- include "oprc-pm.nodes" . | nindent 4 }}
  ports:
    - {name: https, port: {{ .Values.agents.port | default 443 }}, targetPort: https}
{{- end }}
