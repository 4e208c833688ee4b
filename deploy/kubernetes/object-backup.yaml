# Exports the objects of the deployment cart every night. docs/objects.md explains it.
# Set the image and the name of your deployment.
apiVersion: batch/v1
kind: CronJob
metadata: {name: cart-backup}
spec:
  schedule: "0 3 * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          securityContext: {fsGroup: 65532}
          containers:
          - name: objects
            image: registry.example.com/oprc-pm:VERSION
            args: [oprc-pm, objects, export, cart, -f, /backups/$(POD).jsonl, --server, "https://oprc-pm:8443", --ca-file, /access/ca.crt, --token-file, /access/token]
            env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
            volumeMounts: [{name: backups, mountPath: /backups}, {name: access, mountPath: /access}]
          volumes:
          - {name: backups, persistentVolumeClaim: {claimName: backups}}
          - {name: access, projected: {sources: [{secret: {name: cart-backup}}, {configMap: {name: oprc-pm-ca}}]}}
