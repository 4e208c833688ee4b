# Made from the Go sources by make crds.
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
                description: Configures how the control plane authenticates to a CRM.
                properties:
                  auth_type:
                    description: Another name for type.
                    type: string
                  type:
                    type: string
                  username:
                    description: username for basic authentication.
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
                    type: string
                  username:
                    description: username for basic authentication.
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'type and auth_type are the same: give one of them'
                  rule: '!(has(self.type) && has(self.auth_type))'
              base_url:
                description: base_url is the CRM's address, http:// or https://. Input
                  may also call it url.
                type: string
              capacity:
                description: capacity is the maximum number of units in the cluster.
                  If unset, the limit that the CRM reports applies, if any.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              cordoned:
                description: cordoned means that nothing new is placed here. draining
                  also moves existing units away, if there is room elsewhere.
                type: boolean
              detected:
                description: detected lists the fields (protocol, kubernetes) that
                  the user left out. The control plane detects them and fills them
                  in.
                items:
                  type: string
                type: array
              draining:
                description: cordoned means that nothing new is placed here. draining
                  also moves existing units away, if there is room elsewhere.
                type: boolean
              environments:
                description: environments are additional names by which deployments
                  may target the cluster.
                items:
                  type: string
                type: array
              kubernetes:
                description: kubernetes is where the CRM creates its units. If unset,
                  this control plane has no access to it.
                properties:
                  context:
                    description: context is the kubeconfig context. If empty, the
                      current context is used.
                    type: string
                  namespace:
                    description: namespace is the CRM's namespace. If empty, the namespace
                      of the credentials is used.
                    type: string
                type: object
              labels:
                additionalProperties:
                  x-kubernetes-preserve-unknown-fields: true
                description: labels describe the cluster to selectors and spread constraints.
                type: object
              max_concurrency:
                description: timeout applies to one call, retry_attempts to a read,
                  and max_concurrency to the calls in flight. If unset, the node's
                  defaults apply.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              name:
                type: string
                x-kubernetes-validations:
                - message: 'name stays: make another resource, and delete this one'
                  rule: self == oldSelf
              protocol:
                type: string
              retry_attempts:
                description: timeout applies to one call, retry_attempts to a read,
                  and max_concurrency to the calls in flight. If unset, the node's
                  defaults apply.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              timeout:
                description: timeout applies to one call, retry_attempts to a read,
                  and max_concurrency to the calls in flight. If unset, the node's
                  defaults apply. Text, or a number.
                x-kubernetes-preserve-unknown-fields: true
              tls:
                description: Configures which server certificates of a CRM are trusted.
                properties:
                  ca_pem:
                    description: ca_pem are the trusted certificates; empty means
                      the system's.
                    type: string
                  insecure:
                    description: insecure turns verification off.
                    type: boolean
                  server_name:
                    description: server_name is expected in the certificate; empty
                      means the URL's host.
                    type: string
                type: object
              url:
                description: Another name for base_url.
                type: string
              weight:
                description: 'weight shifts the balance of load: a cluster of weight
                  200 gets twice as many units as one of 100. With 0, it only gets
                  deployments that target it by name. The default is 100.'
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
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
