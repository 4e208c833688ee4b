{{- /* The pod of a node, before podPatch. */ -}}
{{- define "oprc-pm.pod" -}}
{{- $name := include "oprc-pm.name" . -}}
{{- $tls := ne .Values.tls.source "none" -}}
metadata:
  labels:
    {{- include "oprc-pm.nodes" . | nindent 4 }}
  annotations:
    # A change of settings restarts the nodes, one after the other.
    checksum/config: {{ include (print .Template.BasePath "/config.yaml") . | fromYaml | dig "data" dict | toJson | sha256sum }}
spec:
  serviceAccountName: {{ $name }}
  # Else a Service of the right name sets our variables.
  enableServiceLinks: false
  # Leave the cluster 10 s, drain 5 s, stop 15 s, and some to spare.
  terminationGracePeriodSeconds: 45
  securityContext: {{ include "oprc-pm.podSecurity" . }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ . | quote }}
    {{- end }}
  {{- end }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: DoNotSchedule
      # Else a machine that takes no pods counts as the emptiest, and no other may take a second.
      nodeTaintsPolicy: Honor
      labelSelector: &nodes
        matchLabels:
          {{- include "oprc-pm.nodes" . | nindent 10 }}
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      nodeTaintsPolicy: Honor
      labelSelector: *nodes
  containers:
    - name: oprc-pm
      image: {{ include "oprc-pm.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [oprc-pm, server, --config, /etc/oprc-pm/oprc-pm.yaml]
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        # The root is read-only, and an emptyDir would keep `kubectl drain` from working.
        - {name: TMPDIR, value: /data}
        # Not in the ConfigMap: an older pod that restarts during an upgrade would refuse that file.
        - {name: OPRC_SCRIPTS_ARTIFACT_ADDR, value: {{ include "oprc-pm.modulesAddr" . | quote }}}
        - {name: OPRC_AGENTS_IMAGE, value: {{ dig "agents" "image" "" .Values.config | default (include "oprc-pm.image" .) | quote }}}
        {{- with include "oprc-pm.agentsURL" . }}
        - {name: OPRC_AGENTS_URL, value: {{ . | quote }}}
        {{- end }}
        {{- if ne (include "oprc-pm.mode" .) "off" }}
        # Verbs that are run in this pod are its owner's: they need no token.
        - {name: OPRC_SERVER, value: "unix:///data/node/admin.sock"}
        {{- end }}
      ports:
        - {name: http, containerPort: 8080}
        {{- if $tls }}
        - {name: https, containerPort: 8443}
        {{- end }}
        - {name: modules, containerPort: {{ include "oprc-pm.modulesPort" . }}}
        - {name: cluster, containerPort: 7000}
        - {name: gossip, containerPort: 7946}
        - {name: gossip-udp, containerPort: 7946, protocol: UDP}
        - {name: metrics, containerPort: 9090}
      lifecycle:
        preStop: {exec: {command: [oprc-pm, cluster, leave, --if-scaled-down, --timeout, 10s]}}
      # This port answers from the first moment on: a long start is no reason to kill a node.
      livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
      # An election must not take all nodes out of the Service.
      readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 1, timeoutSeconds: 2, failureThreshold: 6}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{ include "oprc-pm.containerSecurity" . }}
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /etc/oprc-pm, readOnly: true}
  volumes:
    - name: config
      projected:
        defaultMode: 0440
        sources:
          - configMap: {name: {{ $name }}}
          {{- if $tls }}
          - secret: {name: {{ $name }}-nodes, items: [{key: tls.crt, path: nodes/tls.crt}, {key: tls.key, path: nodes/tls.key}, {key: ca.crt, path: nodes/ca.crt}]}
          - secret: {name: {{ $name }}-api, items: [{key: tls.crt, path: api/tls.crt}, {key: tls.key, path: api/tls.key}]}
          - secret: {name: {{ (.Values.agents).caSecret | default (print $name "-api") | quote }}, optional: true, items: [{key: ca.crt, path: api/api-ca.crt}]}
          - secret: {name: {{ $name }}-gossip, items: [{key: gossip.keys, path: gossip/gossip.keys}]}
          {{- end }}
          {{- with .Values.backup.secret }}
          - secret: {name: {{ . | quote }}, items: [{key: access_key, path: backup/access_key}, {key: secret_key, path: backup/secret_key}]}
          {{- end }}
          {{- range $cluster, $secret := .Values.crmSecrets }}
          {{- range $key := list "token" "password" "tls.crt" "tls.key" "ca.crt" "kubeconfig" }}
          - secret: {name: {{ $secret | quote }}, optional: true, items: [{key: {{ $key }}, path: crm/{{ $cluster }}/{{ $key }}}]}
          {{- end }}
          {{- end }}
{{- end -}}
