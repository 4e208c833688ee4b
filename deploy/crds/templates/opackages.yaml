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
                      description: options are for the data grid of every deployment
                        of the class.
                      type: object
                    state_spec:
                      description: Tells how the objects of a class keep their state.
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
                description: 'deployments may be embedded in input. A stored package
                  holds none: they are resources of their own.'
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
                            description: 'provision_config and config are for every
                              function: what they give takes the place of what the
                              function says, and the rest stays.'
                            type: object
                          functions:
                            description: functions are for single ones, and count
                              more.
                            items:
                              properties:
                                config:
                                  additionalProperties:
                                    x-kubernetes-preserve-unknown-fields: true
                                  type: object
                                function_key:
                                  type: string
                                provision_config:
                                  description: Tells how a function is run.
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
                              type: object
                            type: array
                          provision_config:
                            description: 'provision_config and config are for every
                              function: what they give takes the place of what the
                              function says, and the rest stays.'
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
                        type: object
                      description: env_overrides are what differs by cluster, or by
                        targeted environment.
                      type: object
                    env_templates:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      type: object
                    failover:
                      description: Says what happens when a cluster in which a deployment
                        runs is lost.
                      properties:
                        backups:
                          description: 'backups are clusters that are used, in order,
                            in place of targets that are lost, also when the deployment
                            is first placed. Empty: any candidate.'
                          items:
                            type: string
                          type: array
                        enabled:
                          description: 'enabled: units of a lost cluster are moved
                            to another one.'
                          type: boolean
                        failback:
                          description: 'failback: go back to a target that was named
                            when it has recovered. Left out means yes. What was not
                            asked for by name stays where it is.'
                          type: boolean
                        toleration:
                          description: toleration is how long a cluster must have
                            been unhealthy; left out means the policy's, 5 minutes.
                            Text, or a number.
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
                            description: Tells how a function is run.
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
                          description: options are for the data grid, and win over
                            those of the class.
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
                          description: volume is for Kubernetes; no CRM gets it.
                          properties:
                            size:
                              description: 'size is the least size; left out: 10Gi
                                for a new claim. A claim grows and never shrinks.
                                Text, or a number.'
                              x-kubernetes-preserve-unknown-fields: true
                            storage_class:
                              description: storage_class is nil for the default of
                                the cluster.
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
                      description: Says in which clusters a deployment may run, and
                        which of them suit it best. It narrows and orders whatever
                        target_envs, or their absence, leaves as candidates.
                      properties:
                        affinity:
                          description: affinity draws the deployment to clusters in
                            which others run, anti_affinity keeps it away from them.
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
                                description: 'required: only clusters that satisfy
                                  the term are candidates. Otherwise it counts with
                                  weight, 1 to 100; left out means 50.'
                                type: boolean
                              weight:
                                description: 'required: only clusters that satisfy
                                  the term are candidates. Otherwise it counts with
                                  weight, 1 to 100; left out means 50.'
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
                          description: affinity draws the deployment to clusters in
                            which others run, anti_affinity keeps it away from them.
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
                                description: 'required: only clusters that satisfy
                                  the term are candidates. Otherwise it counts with
                                  weight, 1 to 100; left out means 50.'
                                type: boolean
                              weight:
                                description: 'required: only clusters that satisfy
                                  the term are candidates. Otherwise it counts with
                                  weight, 1 to 100; left out means 50.'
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
                          description: clusters is in how many the deployment runs
                            when it does not name them; left out means as many as
                            its availability needs.
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        requirements:
                          description: selector are labels that a cluster must carry;
                            requirements say more.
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
                                description: values for In and NotIn; empty for the
                                  others.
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
                          description: selector are labels that a cluster must carry;
                            requirements say more.
                          type: object
                        spread:
                          description: spread keeps clusters apart, the most important
                            first.
                          items:
                            properties:
                              label:
                                type: string
                              max_skew:
                                description: max_skew is by how many the value with
                                  most clusters may exceed the one with fewest; left
                                  out means 1.
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              required:
                                description: 'required: rather fewer clusters than
                                  a greater skew. Otherwise the skew is kept as small
                                  as it can be.'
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
                      description: 'How many replicas of each function a deployment
                        wants in each cluster, where the function does not say so
                        itself: Target, or else Min, and at most Max.'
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
                      description: 'rollback_on_partial: when a generation cannot
                        be brought up in some of its clusters, it is given up in all.
                        Left out means the policy''s.'
                      type: boolean
                    rollout:
                      description: Says how a changed deployment reaches its clusters.
                        Without one, all clusters change at once.
                      properties:
                        lose_objects:
                          description: lose_objects names the plan that may end data
                            grids together with the objects they hold, and the generation
                            up to which units were there when somebody allowed that.
                          type: string
                        max_unavailable:
                          description: max_unavailable is how many clusters may be
                            without a running unit before no further one is touched;
                            left out means 1. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        on_failure:
                          description: on_failure is what a failed rollout leads to;
                            the default is pause.
                          enum:
                          - pause
                          - rollback
                          - continue
                          type: string
                        paused:
                          description: 'paused holds the rollout where it is: units
                            that are being changed settle, no further one is touched.'
                          type: boolean
                        progress_deadline:
                          description: progress_deadline is how long a wave may take
                            to run before the rollout has failed; left out means 10
                            minutes. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        return_to:
                          description: return_to is the revision whose content a rollback
                            has put here. It changes nothing but what the revision
                            that comes of it says of itself.
                          format: int64
                          minimum: 0
                          type: integer
                        soak:
                          description: soak is how long a wave must have run before
                            the next begins; left out means 0. Text, or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        strategy:
                          description: strategy is parallel or waves; the default
                            is waves when any of the settings of waves is given, else
                            parallel.
                          enum:
                          - parallel
                          - waves
                          type: string
                        wave:
                          description: wave is how many clusters change together;
                            left out means 1. Text, or a number.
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
                      description: Tells how a function is run.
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
            description: Status is what a resource says of the documents that it stands
              for.
            properties:
              class:
                description: class that is deployed, as PACKAGE.CLASS.
                type: string
              clusters:
                description: clusters in which that runs, or is to run.
                type: string
              conditions:
                description: conditions are Synced (the control plane holds what this
                  resource says), Ready (and it runs) and Stalled (somebody has to
                  do something).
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
                description: 'observedGeneration is the newest generation of this
                  resource that was dealt with; -1: none was yet.'
                format: int64
                type: integer
              revision:
                description: revision is the deployment's newest.
                format: int64
                type: integer
              written:
                description: written are the documents that belong to this resource.
                items:
                  properties:
                    created:
                      description: 'created is when the document was made: one that
                        was deleted and made anew begins its generations again.'
                      type: string
                    from:
                      description: from is the generation of this resource that the
                        document was last written from.
                      format: int64
                      type: integer
                    generation:
                      description: generation of the document after the last write
                        of this resource. A later one is somebody else's.
                      format: int64
                      type: integer
                    kind:
                      description: kind is package, deployment or cluster.
                      type: string
                    name:
                      description: name of the document in the control plane.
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
