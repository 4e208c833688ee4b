# Generated from package model and httpapi/openapi.yaml by make crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  name: oclusters.pm.oaas.io
spec:
  group: pm.oaas.io
  names:
    categories:
    - oaas
    kind: OCluster
    listKind: OClusterList
    plural: oclusters
    singular: ocluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.name
      name: Cluster
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: OCluster is a cluster of the control plane, kept as written here
          by oprc-pm gitops.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: The document, as the API takes it.
            properties:
              auth:
                description: 'How the control plane authenticates to the CRM. The
                  credentials are not part of this document. Put them on every node,
                  in the folder with the cluster''s name below `crm.secrets_dir`.
                  Its other name is `authentication`. Default: a bearer token if the
                  node has one for the cluster, otherwise no authentication. A change
                  restarts nothing.'
                properties:
                  auth_type:
                    description: Another name for type.
                    type: string
                  type:
                    description: '`bearer` sends the token from the file `token`,
                      and `basic` sends `username` with the password from the file
                      `password`. `certificate` uses the client certificate in the
                      files `tls.crt` and `tls.key`, and needs an `https://` address.
                      `none` sends no token or password. Its other name is `auth_type`.
                      Default: `none` if `auth` is present. A change restarts nothing.'
                    type: string
                  username:
                    description: The user name for the type `basic`, which requires
                      it; other types refuse it. It has at most 256 bytes and no colon.
                      A change restarts nothing.
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'type and auth_type are the same: give one of them'
                  rule: '!(has(self.type) && has(self.auth_type))'
              authentication:
                description: Another name for auth.
                properties:
                  auth_type:
                    description: Another name for type.
                    type: string
                  type:
                    description: '`bearer` sends the token from the file `token`,
                      and `basic` sends `username` with the password from the file
                      `password`. `certificate` uses the client certificate in the
                      files `tls.crt` and `tls.key`, and needs an `https://` address.
                      `none` sends no token or password. Its other name is `auth_type`.
                      Default: `none` if `auth` is present. A change restarts nothing.'
                    type: string
                  username:
                    description: The user name for the type `basic`, which requires
                      it; other types refuse it. It has at most 256 bytes and no colon.
                      A change restarts nothing.
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'type and auth_type are the same: give one of them'
                  rule: '!(has(self.type) && has(self.auth_type))'
              base_url:
                description: The address of the cluster's CRM, such as `http://crm.edge-1:8088`;
                  you can also write this field as `url`. It begins with `http://`
                  or `https://` and has no credentials, query or fragment. For gRPC,
                  it has no path either. If a new address leads to another CRM, the
                  units are created there without their objects, and the units at
                  the old address are left running. A change restarts nothing.
                type: string
              capacity:
                description: 'The largest number of units in the cluster, from 1 to
                  1,000,000. A full cluster gets no new deployments, not even those
                  that name it. Lowering the number does not remove existing units.
                  Default: the limit that the CRM reports, otherwise no limit. A change
                  restarts nothing.'
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              cordoned:
                description: If true, the cluster gets no new deployments, and those
                  that it has stay. `oprc-pm cordon` and `oprc-pm uncordon` set this
                  field. `oprc-pm apply` never ends a cordon, even if the file says
                  `false`. A change restarts nothing.
                type: boolean
              detected:
                description: Lists which of the fields `protocol` and `kubernetes`
                  you left out, so that the control plane detects their values. The
                  control plane maintains this list, so you do not need to write it.
                  To set such a field yourself in an exported file, also remove it
                  from this list. A change restarts nothing.
                items:
                  type: string
                type: array
              draining:
                description: If true, the cluster gets no new deployments, and those
                  that it has move away, unless they fit nowhere else or would lose
                  objects. `oprc-pm drain` sets this field and `oprc-pm uncordon`
                  clears it. `oprc-pm apply` never ends a drain, even if the file
                  says `false`. A change may move deployments to other clusters.
                type: boolean
              environments:
                description: The environments that the cluster belongs to, such as
                  `[production]`; a deployment that targets an environment runs in
                  some of its clusters. A name has at most 63 letters, digits, `_`
                  and `-`. If a cluster has the same name as an environment, a target
                  with that name means the cluster. A change may move deployments
                  to other clusters.
                items:
                  type: string
                type: array
              kubernetes:
                description: 'Access to the Kubernetes API of a cluster with the protocol
                  `grpc`. The control plane needs it to change functions without losing
                  objects, and for volumes, secrets, logs and `invoke`. Each node
                  uses the file `kubeconfig` in the cluster''s folder below `crm.secrets_dir`,
                  or else the service account of its own pod. Default: detected by
                  the control plane. A change restarts nothing.'
                properties:
                  context:
                    description: 'The context to use from the cluster''s kubeconfig.
                      Default: the kubeconfig''s current context. A change restarts
                      nothing.'
                    type: string
                  namespace:
                    description: 'The Kubernetes namespace in which the CRM creates
                      its units. Default: the namespace of the kubeconfig''s context,
                      or of the node''s own pod. A change restarts nothing.'
                    type: string
                type: object
              labels:
                additionalProperties:
                  x-kubernetes-preserve-unknown-fields: true
                description: 'Up to 100 labels that a deployment''s `placement` can
                  refer to, such as `{zone: eu-1}`. Names and values follow the rules
                  for Kubernetes labels. If a changed label no longer meets a deployment''s
                  `selector` or `requirements`, the deployment leaves the cluster,
                  unless no other cluster fits. A change may move deployments to other
                  clusters.'
                type: object
              max_concurrency:
                description: 'The largest number of calls that the leader makes to
                  the CRM at the same time to manage units, from 1 to 10,000. On each
                  node, reads for users have a separate limit of the same size. Default:
                  8. A change restarts nothing.'
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              name:
                description: The name by which deployments target the cluster. It
                  has at most 63 letters, digits, `_` and `-`. Another value names
                  another document.
                type: string
                x-kubernetes-validations:
                - message: 'name stays: make another resource, and delete this one'
                  rule: self == oldSelf
              protected:
                description: 'If true, only deployments with `protected: true` are
                  placed in the cluster. Protecting is refused while other deployments
                  have units there. A write that omits the field keeps the stored
                  value. Default: the stored value; a new cluster is protected if
                  all other clusters of one of its environments are. A change may
                  move deployments to other clusters.'
                type: boolean
              protocol:
                description: 'How the control plane calls the CRM. The platform''s
                  CRM uses `grpc`, and `http` is for CRMs with a REST API. Default:
                  detected: `http` until the CRM turns out to use gRPC; `grpc` if
                  `kubernetes` is set. A change restarts nothing.'
                type: string
              retry_attempts:
                description: 'How many times in total a read from the CRM is attempted
                  before it fails, up to 100; 0 and 1 both mean once. It does not
                  limit the calls that deploy, change or delete units, which are repeated
                  until they succeed. Default: 3. A change restarts nothing.'
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              timeout:
                description: 'How long one call to the CRM can take. Write a duration
                  above zero such as `30s`, or a number of seconds. Default: `10s`.
                  A change restarts nothing. Write a string or a number.'
                x-kubernetes-preserve-unknown-fields: true
              tls:
                description: How the control plane verifies the CRM's certificate.
                  It applies only if `base_url` begins with `https://`; otherwise
                  calls are not encrypted. A change restarts nothing.
                properties:
                  ca_pem:
                    description: 'The certificates of the authorities to trust, as
                      PEM text. Any other content, such as a private key, is refused.
                      Default: the file `ca.crt` in the cluster''s folder below `crm.secrets_dir`,
                      otherwise the system''s authorities. A change restarts nothing.'
                    type: string
                  insecure:
                    description: If true, the CRM's certificate is not verified. Anyone
                      on the network path can then pose as the CRM, so use this only
                      for tests. A change restarts nothing.
                    type: boolean
                  server_name:
                    description: 'The host name that the CRM''s certificate must contain.
                      Default: the host in `base_url`. A change restarts nothing.'
                    type: string
                type: object
              url:
                description: Another name for base_url.
                type: string
              weight:
                description: 'The cluster''s share of new units, from 0 to 10,000.
                  A cluster of weight 200 gets about twice as many units as a cluster
                  of the same size with weight 100. With 0, it gets only the deployments
                  that name it. A change does not move existing units. Default: 100,
                  or 0 with an agent. A change restarts nothing.'
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              window:
                description: 'When the serving units of the cluster may change, such
                  as `Mon-Fri 01:00-05:00 Europe/Oslo`. The days are optional, and
                  the zone is not. `never` freezes the cluster. A write that omits
                  the field keeps the stored window, and `always` ends it. Default:
                  always. A change restarts nothing.'
                type: string
            required:
            - name
            type: object
            x-kubernetes-validations:
            - message: base_url is required
              rule: has(self.base_url) || has(self.url)
            - message: 'base_url and url are the same: give one of them'
              rule: '!(has(self.base_url) && has(self.url))'
            - message: 'auth and authentication are the same: give one of them'
              rule: '!(has(self.auth) && has(self.authentication))'
          status:
            default:
              observedGeneration: -1
            description: Status is the state of the documents that a resource describes.
            properties:
              class:
                description: class is the deployed class, as PACKAGE.CLASS.
                type: string
              clusters:
                description: clusters are the clusters in which the class runs, or
                  will run.
                type: string
              conditions:
                description: conditions are Synced (the control plane matches this
                  resource), Ready (it is synced and running) and Stalled (it needs
                  attention).
                items:
                  properties:
                    lastTransitionTime:
                      description: When the status last became another one.
                      format: date-time
                      type: string
                    message:
                      description: Why, for people.
                      type: string
                    observedGeneration:
                      description: The generation of the resource that this is true
                        of.
                      format: int64
                      type: integer
                    reason:
                      description: Why, for programs.
                      type: string
                    status:
                      description: True, False or Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What this is about.
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                description: observedGeneration is the newest generation of this resource
                  that was reconciled, or -1 if none was.
                format: int64
                type: integer
              revision:
                description: revision is the deployment's newest revision.
                format: int64
                type: integer
              written:
                description: written are the documents that belong to this resource.
                items:
                  properties:
                    created:
                      description: created is the document's creation time. Generations
                        restart when a document is deleted and recreated.
                      type: string
                    from:
                      description: from is the generation of this resource that the
                        document was last written from.
                      format: int64
                      type: integer
                    generation:
                      description: generation is the document's generation after this
                        resource last wrote it. A later generation comes from another
                        client.
                      format: int64
                      type: integer
                    kind:
                      description: kind is package, deployment or cluster.
                      type: string
                    name:
                      description: name is the document's name in the control plane.
                      type: string
                  type: object
                type: array
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
