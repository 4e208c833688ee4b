{{- /* A pod that runs one command on a stopped node's volume. Only `helm template` renders it: a
release would remember the values, and run the command again with the next upgrade. */ -}}
{{- with .Values.repair }}
{{- /* lookup finds nothing in `helm template`. */ -}}
{{- if or $.Release.IsUpgrade (lookup "v1" "Namespace" "" "kube-system") }}
{{- fail "repair is only for `helm template --show-only templates/repair.yaml`, because a release would repeat it with every upgrade: see docs/recovery.md" }}
{{- end }}
{{- if not (and (hasKey . "node") (regexMatch "^(check|cluster (rebuild|compact|rejoin( --force)?|recover( --accept-data-loss| --yes)*))$" (.command | default ""))) }}
{{- fail "repair needs repair.node, the number at the end of the pod's name, and repair.command, which is one of: check, cluster rebuild, cluster compact, cluster rejoin [--force], cluster recover [--accept-data-loss] [--yes]. The chart adds the data directory" }}
{{- end }}
{{- $node := printf "%s-%d" (include "oprc-pm.name" $) (int .node) }}
{{- $dir := dig "cluster" "data_dir" "/data/node" $.Values.config }}
{{- $args := concat (list "oprc-pm") (splitList " " .command) (ternary (list $dir) (list "--data-dir" $dir) (eq .command "check")) }}
{{- $pod := get (include "oprc-pm.patched" (list (include "oprc-pm.pod" $ | fromYaml) $.Values.podPatch) | fromJson) "is" }}
{{- $same := dict "statefulset.kubernetes.io/pod-name" $node }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "oprc-pm.name" $ }}-repair
  namespace: {{ $.Release.Namespace | quote }}
  {{- /* Without the nodes' labels, no Service, budget or anti-affinity takes this pod for a node. */}}
  labels:
    {{- merge (dict) $same (omit $pod.metadata.labels "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component") | toYaml | nindent 4 }}
  {{- with omit ($pod.metadata.annotations | default dict) "checksum/config" }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- omit $pod.spec "restartPolicy" "automountServiceAccountToken" "affinity" "topologySpreadConstraints" "readinessGates" "initContainers" "containers" "volumes" | toYaml | nindent 2 }}
  restartPolicy: Never
  automountServiceAccountToken: false
  affinity:
    {{- with dig "affinity" "nodeAffinity" dict $pod.spec }}
    nodeAffinity:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    # Only one machine can mount the volume, so this pod runs beside the node's pod. If there is
    # none, this pod matches the rule by its own label, and may run on any machine.
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {{ toJson $same }}}
  containers:
    - {{- pick (first $pod.spec.containers) "name" "image" "imagePullPolicy" "resources" "securityContext" | toYaml | nindent 6 }}
      args: {{ toJson $args }}
      env: [{name: TMPDIR, value: /data}]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes:
    - {name: data, persistentVolumeClaim: {claimName: data-{{ $node }}}}
{{- end }}
