{{- $pod := include "oprc-pm.pod" . | fromYaml -}}
{{- if hasKey $pod "Error" }}{{ fail $pod.Error }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ include "oprc-pm.name" . }}-peers
  replicas: {{ .Values.replicas }}
  # One after the other would never start again after all were lost.
  podManagementPolicy: Parallel
  # A node with a new volume is ready at once, but has no vote before it was healthy for 10 s.
  minReadySeconds: 20
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "oprc-pm.nodes" . | nindent 6 }}
  template:
    {{- get (include "oprc-pm.patched" (list $pod .Values.podPatch) | fromJson) "is" | toYaml | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.volume.size | quote }}
{{- if gt (int .Values.replicas) 1 }}
---
# None for one replica: it could never be moved.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "oprc-pm.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "oprc-pm.nodes" . | nindent 6 }}
{{- end }}
