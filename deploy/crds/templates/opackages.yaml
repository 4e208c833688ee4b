# Made from the Go sources by make crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  name: opackages.pm.oaas.io
spec:
  group: pm.oaas.io
  names:
    categories:
    - oaas
    kind: OPackage
    listKind: OPackageList
    plural: opackages
    singular: opackage
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.name
      name: Package
      type: string
    - jsonPath: .spec.version
      name: Version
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
        description: OPackage is a package of the control plane, kept as written here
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
              classes:
                description: '(OClass) is a type of object: its state and the functions
                  bound to it.'
                items:
                  properties:
                    description:
                      type: string
                    function_bindings:
                      description: Makes a function callable on the objects of a class.
                      items:
                        properties:
                          access_modifier:
                            enum:
                            - PUBLIC
                            - INTERNAL
                            - PRIVATE
                            type: string
                          function_key:
                            type: string
                          name:
                            type: string
                          parameters:
                            items:
                              type: string
                            type: array
                          stateless:
                            type: boolean
                        required:
                        - function_key
                        - name
                        type: object
                      type: array
                    key:
                      type: string
                    options:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      description: options configure the data grid of every deployment
                        of the class.
                      type: object
                    state_spec:
                      description: Describes how the objects of a class keep their
                        state.
                      properties:
                        consistency_model:
                          enum:
                          - NONE
                          - READ_YOUR_WRITE
                          - BOUNDED_STALENESS
                          - STRONG
                          type: string
                        default_provider:
                          type: string
                        key_specs:
                          description: Names one key of an object's state.
                          items:
                            properties:
                              key_type:
                                type: string
                              name:
                                type: string
                            required:
                            - key_type
                            - name
                            type: object
                          type: array
                        persistent:
                          type: boolean
                        serialization_format:
                          type: string
                      type: object
                  required:
                  - key
                  type: object
                type: array
              dependencies:
                items:
                  type: string
                type: array
              deployments:
                description: deployments may be embedded in input. A stored package
                  has none, because they are separate resources.
                items:
                  properties:
                    available_clusters:
                      description: Another name for available_envs.
                      items:
                        type: string
                      type: array
                    available_envs:
                      items:
                        type: string
                      type: array
                    class_key:
                      type: string
                    env_overrides:
                      additionalProperties:
                        properties:
                          config:
                            additionalProperties:
                              x-kubernetes-preserve-unknown-fields: true
                            description: provision_config and config apply to every
                              function. Values set here replace the function's values;
                              the rest are kept.
                            type: object
                          functions:
                            description: functions override single functions and take
                              precedence.
                            items:
                              properties:
                                config:
                                  additionalProperties:
                                    x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                function_key:
                                  type: string
                                provision_config:
                                  description: Describes how a function is run.
                                  properties:
                                    container_image:
                                      type: string
                                    cpu_limit:
                                      description: A Kubernetes resource quantity
                                        such as 500m or 1Gi, as text. Text, or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    cpu_request:
                                      description: A Kubernetes resource quantity
                                        such as 500m or 1Gi, as text. Text, or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    max_concurrency:
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    max_scale:
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    memory_limit:
                                      description: A Kubernetes resource quantity
                                        such as 500m or 1Gi, as text. Text, or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    memory_request:
                                      description: A Kubernetes resource quantity
                                        such as 500m or 1Gi, as text. Text, or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    min_scale:
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    need_http2:
                                      type: boolean
                                    port:
                                      format: int64
                                      maximum: 65535
                                      minimum: 0
                                      type: integer
                                    wasm_fuel:
                                      description: wasm_fuel bounds the work of one
                                        invocation of a module.
                                      format: int64
                                      minimum: 0
                                      type: integer
                                    wasm_module_url:
                                      type: string
                                  type: object
                                pull_secrets:
                                  description: pull_secrets are added to those of
                                    the function.
                                  items:
                                    type: string
                                  type: array
                                secrets:
                                  description: secrets are added to those of the function.
                                  items:
                                    type: string
                                  type: array
                              type: object
                            type: array
                          provision_config:
                            description: provision_config and config apply to every
                              function. Values set here replace the function's values;
                              the rest are kept.
                            properties:
                              container_image:
                                type: string
                              cpu_limit:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              cpu_request:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              max_concurrency:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              max_scale:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              memory_limit:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              memory_request:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              min_scale:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              need_http2:
                                type: boolean
                              port:
                                format: int64
                                maximum: 65535
                                minimum: 0
                                type: integer
                              wasm_fuel:
                                description: wasm_fuel bounds the work of one invocation
                                  of a module.
                                format: int64
                                minimum: 0
                                type: integer
                              wasm_module_url:
                                type: string
                            type: object
                          pull_secrets:
                            description: pull_secrets are added to those of every
                              function.
                            items:
                              type: string
                            type: array
                          secrets:
                            description: secrets are added to those of every function.
                            items:
                              type: string
                            type: array
                        type: object
                      description: env_overrides are settings that differ by cluster
                        or by targeted environment.
                      type: object
                    env_templates:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      type: object
                    failover:
                      description: Configures what happens when one of a deployment's
                        clusters is lost.
                      properties:
                        backups:
                          description: backups lists clusters that replace lost targets,
                            in order, even when the deployment is first placed. If
                            empty, any candidate is used.
                          items:
                            type: string
                          type: array
                        enabled:
                          description: enabled moves the units of a lost cluster to
                            another cluster.
                          type: boolean
                        failback:
                          description: failback moves units back to a named target
                            once it has recovered. The default is true. Units never
                            move back to a cluster that was not targeted by name.
                          type: boolean
                        toleration:
                          description: toleration is how long a cluster must be unhealthy
                            before units move. If unset, the policy's value applies
                            (5 minutes by default). Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                    functions:
                      description: Overrides how one function is run.
                      items:
                        properties:
                          available_location:
                            type: string
                          config:
                            additionalProperties:
                              x-kubernetes-preserve-unknown-fields: true
                            type: object
                          description:
                            type: string
                          function_key:
                            type: string
                          provision_config:
                            description: Describes how a function is run.
                            properties:
                              container_image:
                                type: string
                              cpu_limit:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              cpu_request:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              max_concurrency:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              max_scale:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              memory_limit:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              memory_request:
                                description: A Kubernetes resource quantity such as
                                  500m or 1Gi, as text. Text, or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              min_scale:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              need_http2:
                                type: boolean
                              port:
                                format: int64
                                maximum: 65535
                                minimum: 0
                                type: integer
                              wasm_fuel:
                                description: wasm_fuel bounds the work of one invocation
                                  of a module.
                                format: int64
                                minimum: 0
                                type: integer
                              wasm_module_url:
                                type: string
                            type: object
                          pull_secrets:
                            description: pull_secrets name the secrets with which
                              the image is pulled, in the same way.
                            items:
                              type: string
                            type: array
                          qos_requirement:
                            description: Accepted on a function and stored; it never
                              reaches a CRM.
                            properties:
                              availability:
                                type: number
                              throughput:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            required:
                            - availability
                            type: object
                          secrets:
                            description: secrets name Kubernetes secrets whose keys
                              become variables. In the project shop, db means the
                              Secret oaas.shop.db; only a unit holds the full names.
                            items:
                              type: string
                            type: array
                        required:
                        - function_key
                        type: object
                      type: array
                    key:
                      type: string
                    nfr_requirements:
                      description: Are the non-functional requirements of a deployment.
                        Availability and CPUUtilizationTarget may be in percent, see
                        Fractions.
                      properties:
                        availability:
                          type: number
                        cpu_utilization_target:
                          type: number
                        min_throughput_rps:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      type: object
                    odgm:
                      description: Configures the object data grid of a deployment.
                      properties:
                        collections:
                          items:
                            type: string
                          type: array
                        env_node_ids:
                          additionalProperties:
                            items:
                              format: int64
                              minimum: 0
                              type: integer
                            type: array
                          type: object
                        log:
                          type: string
                        options:
                          additionalProperties:
                            x-kubernetes-preserve-unknown-fields: true
                          description: options configure the data grid and override
                            the options of the class.
                          type: object
                        partition_count:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        replica_count:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        shard_type:
                          type: string
                        volume:
                          description: volume is applied directly in Kubernetes and
                            is never sent to a CRM.
                          properties:
                            size:
                              description: size is the minimum size. The default for
                                a new claim is 10Gi. A claim can grow but never shrinks.
                                Text, or a number.
                              x-kubernetes-preserve-unknown-fields: true
                            storage_class:
                              description: storage_class is the claim's storage class.
                                If unset, the cluster's default is used.
                              type: string
                          type: object
                        zenoh_mode:
                          description: 'zenoh_mode is how the data grid joins the
                            platform''s network: peer or client.'
                          type: string
                      type: object
                    package_name:
                      type: string
                    placement:
                      description: Controls which clusters a deployment may run in
                        and which it prefers. It filters and ranks the candidates
                        that follow from target_envs, or from its absence.
                      properties:
                        affinity:
                          description: affinity attracts the deployment to clusters
                            that run certain other deployments. anti_affinity keeps
                            it away from such clusters.
                          items:
                            properties:
                              class:
                                description: class is PACKAGE.CLASS, or a class of
                                  the deployment's own package.
                                type: string
                              deployment:
                                description: deployment is a deployment's key.
                                type: string
                              required:
                                description: required means that only clusters that
                                  satisfy the term are candidates. Otherwise the term
                                  is a preference with weight, from 1 to 100 (default
                                  50).
                                type: boolean
                              weight:
                                description: required means that only clusters that
                                  satisfy the term are candidates. Otherwise the term
                                  is a preference with weight, from 1 to 100 (default
                                  50).
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                            x-kubernetes-validations:
                            - message: must name a class or a deployment, and not
                                both
                              rule: has(self.class) != has(self.deployment)
                          maxItems: 100
                          type: array
                        anti_affinity:
                          description: affinity attracts the deployment to clusters
                            that run certain other deployments. anti_affinity keeps
                            it away from such clusters.
                          items:
                            properties:
                              class:
                                description: class is PACKAGE.CLASS, or a class of
                                  the deployment's own package.
                                type: string
                              deployment:
                                description: deployment is a deployment's key.
                                type: string
                              required:
                                description: required means that only clusters that
                                  satisfy the term are candidates. Otherwise the term
                                  is a preference with weight, from 1 to 100 (default
                                  50).
                                type: boolean
                              weight:
                                description: required means that only clusters that
                                  satisfy the term are candidates. Otherwise the term
                                  is a preference with weight, from 1 to 100 (default
                                  50).
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                            x-kubernetes-validations:
                            - message: must name a class or a deployment, and not
                                both
                              rule: has(self.class) != has(self.deployment)
                          maxItems: 100
                          type: array
                        clusters:
                          description: clusters is the number of clusters to run in
                            if the deployment does not name them. The default is as
                            many as its availability requires.
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        requirements:
                          description: selector lists labels that a cluster must have.
                            requirements allow more complex conditions.
                          items:
                            properties:
                              key:
                                type: string
                              operator:
                                enum:
                                - In
                                - NotIn
                                - Exists
                                - DoesNotExist
                                type: string
                              values:
                                description: values is used by In and NotIn, and is
                                  empty for the other operators.
                                items:
                                  type: string
                                type: array
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                        selector:
                          additionalProperties:
                            x-kubernetes-preserve-unknown-fields: true
                          description: selector lists labels that a cluster must have.
                            requirements allow more complex conditions.
                          type: object
                        spread:
                          description: spread lists constraints that keep the chosen
                            clusters apart, the most important first.
                          items:
                            properties:
                              label:
                                type: string
                              max_skew:
                                description: max_skew is the largest allowed difference
                                  in the number of clusters between any two values
                                  of the label. The default is 1.
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              required:
                                description: required means that the deployment uses
                                  fewer clusters rather than exceed the maximum skew.
                                  Otherwise the skew is kept as small as possible.
                                type: boolean
                            required:
                            - label
                            type: object
                          type: array
                        weights:
                          additionalProperties:
                            format: int64
                            maximum: 4294967295
                            minimum: 0
                            type: integer
                          description: weights replace the weight of clusters for
                            this deployment.
                          type: object
                      type: object
                    replicas:
                      description: The desired number of replicas of each function
                        in each cluster, unless the function sets its own. The number
                        is Target if set, otherwise Min, and at most Max.
                      properties:
                        max:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        min:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        target:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      type: object
                    rollback_on_partial:
                      description: rollback_on_partial rolls a generation back in
                        all clusters if it fails to start in some of them. If unset,
                        the policy decides.
                      type: boolean
                    rollout:
                      description: Configures how a change to a deployment reaches
                        its clusters. If unset, all clusters change at once.
                      properties:
                        lose_objects:
                          description: lose_objects names the plan that is allowed
                            to stop data grids and lose their objects, and the latest
                            generation that had units when a user allowed it.
                          type: string
                        max_unavailable:
                          description: max_unavailable is how many clusters may lack
                            a running unit before the rollout stops changing further
                            clusters. The default is 1. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        on_failure:
                          description: on_failure is the action to take if the rollout
                            fails. The default is pause.
                          enum:
                          - pause
                          - rollback
                          - continue
                          type: string
                        paused:
                          description: 'paused suspends the rollout: changes in progress
                            finish, and no further unit is changed.'
                          type: boolean
                        progress_deadline:
                          description: progress_deadline is how long a wave may take
                            to start running before the rollout fails. The default
                            is 10 minutes. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        return_to:
                          description: return_to is the revision that a rollback restored.
                            It only affects the recorded cause of the resulting revision.
                          format: int64
                          minimum: 0
                          type: integer
                        soak:
                          description: soak is how long a wave must run before the
                            next begins. The default is 0. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        strategy:
                          description: strategy is parallel or waves. The default
                            is waves if any wave setting is present, otherwise parallel.
                          enum:
                          - parallel
                          - waves
                          type: string
                        wave:
                          description: wave is how many clusters change together.
                            The default is 1. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                    target_clusters:
                      description: Another name for target_envs.
                      items:
                        type: string
                      type: array
                    target_envs:
                      items:
                        type: string
                      type: array
                    telemetry:
                      description: Configures what the deployed functions export.
                        Enabled defaults to true when the object is present.
                      properties:
                        enabled:
                          type: boolean
                        logs:
                          type: boolean
                        metrics:
                          type: boolean
                        resource_attributes:
                          additionalProperties:
                            x-kubernetes-preserve-unknown-fields: true
                          type: object
                        sampling_rate:
                          type: number
                        service_name:
                          type: string
                        traces:
                          type: boolean
                      type: object
                  required:
                  - class_key
                  - key
                  type: object
                  x-kubernetes-validations:
                  - message: 'target_envs and target_clusters are the same: give one
                      of them'
                    rule: '!(has(self.target_envs) && has(self.target_clusters))'
                  - message: 'available_envs and available_clusters are the same:
                      give one of them'
                    rule: '!(has(self.available_envs) && has(self.available_clusters))'
                maxItems: 1000
                type: array
              disabled:
                type: boolean
              functions:
                description: (OFunction) is code that a cluster can run.
                items:
                  properties:
                    config:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      type: object
                    description:
                      type: string
                    function_type:
                      enum:
                      - BUILTIN
                      - CUSTOM
                      - MACRO
                      - LOGICAL
                      - WASM
                      type: string
                    key:
                      type: string
                    provision_config:
                      description: Describes how a function is run.
                      properties:
                        container_image:
                          type: string
                        cpu_limit:
                          description: A Kubernetes resource quantity such as 500m
                            or 1Gi, as text. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        cpu_request:
                          description: A Kubernetes resource quantity such as 500m
                            or 1Gi, as text. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        max_concurrency:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        max_scale:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        memory_limit:
                          description: A Kubernetes resource quantity such as 500m
                            or 1Gi, as text. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        memory_request:
                          description: A Kubernetes resource quantity such as 500m
                            or 1Gi, as text. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        min_scale:
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        need_http2:
                          type: boolean
                        port:
                          format: int64
                          maximum: 65535
                          minimum: 0
                          type: integer
                        wasm_fuel:
                          description: wasm_fuel bounds the work of one invocation
                            of a module.
                          format: int64
                          minimum: 0
                          type: integer
                        wasm_module_url:
                          type: string
                      type: object
                    pull_secrets:
                      description: pull_secrets name the secrets with which the image
                        is pulled, in the same way.
                      items:
                        type: string
                      type: array
                    secrets:
                      description: secrets name Kubernetes secrets whose keys become
                        variables. In the project shop, db means the Secret oaas.shop.db.
                      items:
                        type: string
                      type: array
                  required:
                  - key
                  type: object
                type: array
              metadata:
                description: Describes a package to people.
                properties:
                  author:
                    type: string
                  created_at:
                    type: string
                  description:
                    type: string
                  tags:
                    items:
                      type: string
                    type: array
                  updated_at:
                    type: string
                type: object
              name:
                type: string
                x-kubernetes-validations:
                - message: 'name stays: make another resource, and delete this one'
                  rule: self == oldSelf
              version:
                description: Text, or a number.
                x-kubernetes-preserve-unknown-fields: true
            required:
            - name
            type: object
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
