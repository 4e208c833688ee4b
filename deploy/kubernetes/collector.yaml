# Runs the collector that counts the calls of classes. docs/calls.md explains it, and creates its ConfigMap.
apiVersion: apps/v1
kind: Deployment
metadata: {name: oprc-calls}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: oprc-calls}}
  template:
    metadata: {labels: {app.kubernetes.io/name: oprc-calls}}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 10001, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: collector
          image: otel/opentelemetry-collector-contrib:0.165.0
          args: [--config=/settings/collector.yaml]
          readinessProbe: {tcpSocket: {port: 4317}}
          resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: settings, mountPath: /settings}]
      volumes: [{name: settings, configMap: {name: oprc-calls}}]
---
apiVersion: v1
kind: Service
metadata: {name: oprc-calls, labels: {app.kubernetes.io/name: oprc-calls}}
spec:
  selector: {app.kubernetes.io/name: oprc-calls}
  ports: [{name: otlp, port: 4317}, {name: metrics, port: 8889}]
