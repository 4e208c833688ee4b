# Exports the objects of the deployment cart every night, to a claim named backups.
# The field backup of a deployment does this with less work, see docs/objects.md.
# To use this job, create that claim, set the image and the name of your deployment, and give it a token:
#   oprc-pm token create cart-backup --role developer --project shop --ttl 8760h > token
#   kubectl -n oaas create secret generic cart-backup --from-file=token
#   kubectl -n oaas apply -f deploy/kubernetes/object-backup.yaml
# Each file is named after its pod, so the export of an emptied class never overwrites a good one.
# Delete old files yourself, and alert on failed Jobs. To restore NAME.jsonl:
#   kubectl -n oaas create job restore --from=cronjob/cart-backup --dry-run=client -o yaml |
#     sed 's/- export/- import/; s/$(POD)/NAME/' | kubectl apply -f -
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
