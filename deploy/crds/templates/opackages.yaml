# Generated from package model and httpapi/openapi.yaml by make crds.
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
                description: The classes of the package, at most 1,000. A class is
                  a type of object together with the methods that callers can invoke
                  on it. Removing a class that is still deployed is refused unless
                  you use `--force`.
                items:
                  properties:
                    description:
                      description: Has no effect. It is stored to explain the class
                        to its users.
                      type: string
                    function_bindings:
                      description: The methods of the class, at most 1,000. Each binding
                        gives a method a name and says which function serves it. Adding
                        or removing a binding replaces the data grid, but changing
                        their order does not.
                      items:
                        properties:
                          access_modifier:
                            description: 'Has no effect. `PUBLIC`, `INTERNAL` and
                              `PRIVATE` are stored, but anyone who can reach the gateway
                              can call the method. Default: `PUBLIC`.'
                            enum:
                            - PUBLIC
                            - INTERNAL
                            - PRIVATE
                            type: string
                          function_key:
                            description: The `key` of the function that serves the
                              method. The function must be in the same package. Several
                              bindings can name the same function. A change ends the
                              data grid.
                            type: string
                          name:
                            description: The name by which callers invoke the method,
                              unique within the class. It has at most 253 letters,
                              digits, `.`, `_` and `-`. A change ends the data grid.
                            type: string
                          parameters:
                            description: Has no effect. It is stored to list the names
                              of the method's parameters, but calls are not checked
                              against it.
                            items:
                              type: string
                            type: array
                          stateless:
                            description: If true, callers invoke the method on the
                              class, without an object. If false, each call names
                              the object that the method works on. A change ends the
                              data grid.
                            type: boolean
                        required:
                        - function_key
                        - name
                        type: object
                      type: array
                    key:
                      description: The name of the class, unique within the package,
                        made of letters, digits, `.`, `_` and `-`. To be deployed,
                        it must end with a letter or digit, and `PACKAGE.CLASS` must
                        have at most 63 characters. Changing the key creates a new
                        class, so its deployments start without the old objects, even
                        on a volume. A change ends the data grid.
                      type: string
                    options:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      description: 'Settings for the data grid of every deployment
                        of the class, as names and text values, such as `{offload_max_pool_size:
                        "32"}`. A deployment''s `odgm.options` override them by name.
                        Changing `storage_path` or `storage_backend` makes the objects
                        on a volume unreachable. A change ends the data grid.'
                      type: object
                    state_spec:
                      description: 'How the class stores its objects. Every class
                        has a data grid, even without this field. The control plane
                        assumes that a class has no objects if three things hold:
                        this field is absent; the class has methods, all `stateless`;
                        and the deployment names no `odgm.collections`. It then replaces
                        the data grid without asking for permission.'
                      properties:
                        consistency_model:
                          description: 'With `STRONG`, a deployment counts as available
                            only while a majority of its clusters are up, so the control
                            plane chooses an odd number of clusters, at least 3. A
                            new `STRONG` deployment in a single cluster also gets
                            the shard type `raft` by default, unless it is on a volume.
                            `NONE` needs only one cluster to be up, and `READ_YOUR_WRITE`
                            and `BOUNDED_STALENESS` act like `NONE`. Default: `NONE`.
                            A change may move deployments to other clusters.'
                          enum:
                          - NONE
                          - READ_YOUR_WRITE
                          - BOUNDED_STALENESS
                          - STRONG
                          type: string
                        default_provider:
                          description: Has no effect. It is stored, and `apply` warns
                            about it.
                          type: string
                        key_specs:
                          description: Has no effect. It is stored to list the keys
                            of an object's state, but objects are not checked against
                            it.
                          items:
                            properties:
                              key_type:
                                description: Has no effect. It is stored as the type
                                  of the key, and can be any line of text.
                                type: string
                              name:
                                description: Has no effect. It is stored as the name
                                  of the key.
                                type: string
                            required:
                            - key_type
                            - name
                            type: object
                          type: array
                        persistent:
                          description: 'Whether the objects are on a volume, where
                            they survive a restart of the data grid. With `true`,
                            a new deployment runs in one cluster, or at each site
                            with `placement.everywhere`, and waits until it has its
                            volume. With `false`, the objects are in memory. The condition
                            `Persistent` says where they are, and why. Turning this
                            on does not move an existing deployment to a volume. Turning
                            it off leaves the objects behind on the volume, so that
                            change waits for permission. Default: a volume for a new
                            deployment of a class with objects, if it runs at every
                            site, or without failover in one cluster whose Kubernetes
                            is accessible and has a default storage class; otherwise
                            memory. A change ends the data grid.'
                          type: boolean
                        serialization_format:
                          description: Has no effect. It is stored, and `apply` warns
                            about it.
                          type: string
                      type: object
                  required:
                  - key
                  type: object
                type: array
              dependencies:
                description: 'Other packages that must already exist, each as `NAME`
                  or as `NAME@RANGE`, such as `codec@^1.2`. With a range, each cluster
                  gets this package only once the deployments of the dependency there
                  run a version that fits. Dependencies must not form a cycle. Deleting
                  a package is refused while another package, or one of its kept versions,
                  depends on it. A dependency does not import anything: a class can
                  bind only the functions of its own package. A change restarts nothing.'
                items:
                  type: string
                type: array
              deployments:
                description: Deployments to apply together with the package, at most
                  1,000. Here they can leave out `package_name`. Each is stored as
                  a document of its own, so this list is empty in the stored package.
                items:
                  properties:
                    available_clusters:
                      description: Another name for available_envs.
                      items:
                        type: string
                      type: array
                    available_envs:
                      description: 'The clusters or environments from which the control
                        plane can choose if `target_envs` is empty. If `target_envs`
                        is set, this list only limits which clusters can replace a
                        named cluster that is drained or lost. Unknown names are ignored.
                        Its other name is `available_clusters`. Default: all clusters.
                        A change may move deployments to other clusters.'
                      items:
                        type: string
                      type: array
                    backup:
                      description: 'Has the control plane back up the deployment''s
                        objects, to the destinations in the settings `backup.directory`
                        and `backup.s3`. Without it, a deployment on a volume that
                        was created by release 1.0 or later is backed up as with `{interval:
                        24h, changes: true}`, wherever it has a guard. A rollback
                        keeps the present value. A change restarts nothing.'
                      properties:
                        before_change:
                          description: 'If true, each cluster is backed up just before
                            a release or a catch-up changes it. A cluster whose backup
                            fails is left behind until one succeeds. A unit that is
                            down gets its change without one. A backup is also tried
                            before the deployment leaves a cluster. Default: false.
                            A change restarts nothing.'
                          type: boolean
                        changes:
                          description: 'If true, the leader collects the changed objects
                            of each site every minute. A warehouse can read them at
                            the destination, and a restore includes them. A backup
                            is tried before a unit leaves its site. It needs a class
                            on a volume, with a guard. Default: false. A change restarts
                            nothing.'
                          type: boolean
                        enabled:
                          description: 'If false, there are no scheduled backups,
                            and no Warning about that. Default: true. A change restarts
                            nothing.'
                          type: boolean
                        interval:
                          description: The time between two backups, such as `24h`,
                            and at least `1h`. It is required unless `enabled` is
                            false. The control plane chooses the time of day, so that
                            backups are spread. A change restarts nothing. Write a
                            string or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        keep:
                          description: 'How many scheduled backups are kept for each
                            cluster. As many of `objects backups --now`, and as many
                            before a change, are kept beside them. Pinned backups
                            do not count, nor do those before the last three rejected
                            versions. Default: 7. A change restarts nothing.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        keep_changes:
                          description: 'How far back a restore to a time can go, and
                            at least `1h`. The changes stay for one `interval` longer,
                            and so does one backup of each day. Default: 168h. A change
                            restarts nothing. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                    class_key:
                      description: The `key` of the class to run. The full name, `PACKAGE.CLASS`,
                        must have at most 63 characters. If you change the class,
                        the deployment starts without the old objects, even on a volume.
                        A change ends the data grid.
                      type: string
                    env_overrides:
                      additionalProperties:
                        properties:
                          config:
                            additionalProperties:
                              x-kubernetes-preserve-unknown-fields: true
                            description: Environment variables to add to every function's
                              container in this cluster or environment. They replace
                              variables of the same name. A change restarts functions;
                              the objects stay.
                            type: object
                          functions:
                            description: Settings for single functions in this cluster
                              or environment. They override the entry's settings for
                              all functions.
                            items:
                              properties:
                                config:
                                  additionalProperties:
                                    x-kubernetes-preserve-unknown-fields: true
                                  description: Environment variables to add to this
                                    function's container in this cluster or environment.
                                    They replace variables of the same name. A change
                                    restarts functions; the objects stay.
                                  type: object
                                function_key:
                                  description: The `key` of the function that these
                                    settings apply to. Each key can appear only once
                                    in the list. A change restarts functions; the
                                    objects stay.
                                  type: string
                                provision_config:
                                  description: 'What a function runs, with which resources,
                                    and in how many pods. A function needs `container_image`
                                    or `wasm_module_url` to run. A module ignores
                                    all other fields here except `wasm_fuel`. In `env_overrides`,
                                    a field that is left out keeps the function''s
                                    own value. There, `max_concurrency: 0` and `need_http2:
                                    false` count as left out. A change restarts functions;
                                    the objects stay.'
                                  properties:
                                    container_image:
                                      description: The container image that the function
                                        runs, such as `ghcr.io/me/web:1.4`. After
                                        a change, the old pods keep serving until
                                        the new ones are ready. Switching between
                                        an image and a module replaces the data grid.
                                        A change restarts functions; the objects stay.
                                      type: string
                                    cpu_limit:
                                      description: The most CPU that each pod of the
                                        function can use, in cores, such as `"2"`
                                        or `500m` (half a core). If `env_overrides`
                                        sets a limit below the request but no new
                                        request, the request is lowered to match.
                                        A change restarts functions; the objects stay.
                                        Write a string or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    cpu_request:
                                      description: The CPU that Kubernetes reserves
                                        for each pod of the function, in cores, such
                                        as `"2"` or `500m` (half a core). It must
                                        not exceed `cpu_limit`. If `env_overrides`
                                        sets a request above the limit but no new
                                        limit, the limit is raised to match. A change
                                        restarts functions; the objects stay. Write
                                        a string or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    max_concurrency:
                                      description: 'The largest number of requests
                                        that one pod handles at the same time; 0 sets
                                        no limit. Only Knative uses it. Without Knative,
                                        a change restarts nothing. Default: 0. A change
                                        restarts functions; the objects stay.'
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    max_scale:
                                      description: 'The largest number of pods that
                                        the function can have in each cluster. Only
                                        Knative adds pods under load. On Knative,
                                        changing this field restarts the pods. Without
                                        Knative, it only limits the number of pods
                                        that `replicas` and `nfr_requirements.min_throughput_rps`
                                        ask for. Default: the deployment''s `replicas.max`,
                                        otherwise no limit. A change adds or removes
                                        pods, and restarts none.'
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    memory_limit:
                                      description: The most memory that each pod of
                                        the function can use, such as `512Mi` or `1Gi`;
                                        Kubernetes kills a container that uses more.
                                        `512m` is refused, because `m` means thousandths
                                        of a byte. If `env_overrides` sets a limit
                                        below the request but no new request, the
                                        request is lowered to match. A change restarts
                                        functions; the objects stay. Write a string
                                        or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    memory_request:
                                      description: The memory that Kubernetes reserves
                                        for each pod of the function, such as `256Mi`
                                        or `1Gi`. It must not exceed `memory_limit`.
                                        If `env_overrides` sets a request above the
                                        limit but no new limit, the limit is raised
                                        to match. A change restarts functions; the
                                        objects stay. Write a string or a number.
                                      x-kubernetes-preserve-unknown-fields: true
                                    min_scale:
                                      description: 'The number of pods that the function
                                        runs in each cluster; `nfr_requirements.min_throughput_rps`
                                        can raise it. This field overrides the deployment''s
                                        `replicas.target` and `replicas.min`, and
                                        must not exceed `max_scale`. On Knative it
                                        is only the minimum, and a change restarts
                                        the pods. Without Knative, 0 means that the
                                        function does not run. Default: the deployment''s
                                        `replicas.target` or `replicas.min`, otherwise
                                        1 (Knative may scale to 0). A change adds
                                        or removes pods, and restarts none.'
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    need_http2:
                                      description: If true, the function's pods get
                                        the annotation `oaas.io/http2`, or `networking.knative.dev/http2`
                                        on Knative, for other tools to read. The platform
                                        itself calls the function in the same way
                                        with either value. A change restarts functions;
                                        the objects stay.
                                      type: boolean
                                    port:
                                      description: 'The TCP port on which the function''s
                                        container listens, from 1 to 65535. Default:
                                        80, or 8080 on Knative. A change restarts
                                        functions; the objects stay.'
                                      format: int64
                                      maximum: 65535
                                      minimum: 0
                                      type: integer
                                    wasm_fuel:
                                      description: 'The most work that one invocation
                                        of a WebAssembly module can do, in units of
                                        about one instruction. An invocation that
                                        uses up its fuel fails. For a container, this
                                        field is ignored, and changing it restarts
                                        nothing. Default: 1000000000. A change ends
                                        the data grid.'
                                      format: int64
                                      minimum: 0
                                      type: integer
                                    wasm_module_url:
                                      description: The address of a WebAssembly module,
                                        which the data grid downloads at each start
                                        and runs in place of a container. It begins
                                        with `http://`, `https://`, `oci://`, `oci+http://`,
                                        or `file://` for a file in the data grid's
                                        pod. With `oprc-pm apply` you can also give
                                        a path relative to your YAML file, such as
                                        `./dist/counter.wasm`, and the command uploads
                                        that module (up to 64 MiB). A change ends
                                        the data grid.
                                      type: string
                                  type: object
                                pull_secrets:
                                  description: 'Kubernetes Secrets with the registry
                                    credentials for pulling the function''s image,
                                    at most 32. They are used in place of those of
                                    the service account. Names and limits are the
                                    same as for `secrets`: in the project `web`, `registry`
                                    means the Secret `oaas.web.registry`. A change
                                    restarts functions; the objects stay.'
                                  items:
                                    type: string
                                  type: array
                                secrets:
                                  description: Up to 32 Kubernetes Secrets whose keys
                                    become environment variables of the function's
                                    container. A WebAssembly module or a function
                                    on Knative cannot have any. The name `db` means
                                    the Secret `oaas.web.db` in the project `web`,
                                    and `oaas.default.db` in the default project.
                                    Create that Secret in the CRM's namespace of each
                                    cluster. A Secret later in the list overrides
                                    an earlier one, and `config` overrides both. A
                                    list in `env_overrides` adds to the function's
                                    list. A change restarts functions; the objects
                                    stay.
                                  items:
                                    type: string
                                  type: array
                              type: object
                            type: array
                          provision_config:
                            description: 'What a function runs, with which resources,
                              and in how many pods. A function needs `container_image`
                              or `wasm_module_url` to run. A module ignores all other
                              fields here except `wasm_fuel`. In `env_overrides`,
                              a field that is left out keeps the function''s own value.
                              There, `max_concurrency: 0` and `need_http2: false`
                              count as left out. A change restarts functions; the
                              objects stay.'
                            properties:
                              container_image:
                                description: The container image that the function
                                  runs, such as `ghcr.io/me/web:1.4`. After a change,
                                  the old pods keep serving until the new ones are
                                  ready. Switching between an image and a module replaces
                                  the data grid. A change restarts functions; the
                                  objects stay.
                                type: string
                              cpu_limit:
                                description: The most CPU that each pod of the function
                                  can use, in cores, such as `"2"` or `500m` (half
                                  a core). If `env_overrides` sets a limit below the
                                  request but no new request, the request is lowered
                                  to match. A change restarts functions; the objects
                                  stay. Write a string or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              cpu_request:
                                description: The CPU that Kubernetes reserves for
                                  each pod of the function, in cores, such as `"2"`
                                  or `500m` (half a core). It must not exceed `cpu_limit`.
                                  If `env_overrides` sets a request above the limit
                                  but no new limit, the limit is raised to match.
                                  A change restarts functions; the objects stay. Write
                                  a string or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              max_concurrency:
                                description: 'The largest number of requests that
                                  one pod handles at the same time; 0 sets no limit.
                                  Only Knative uses it. Without Knative, a change
                                  restarts nothing. Default: 0. A change restarts
                                  functions; the objects stay.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              max_scale:
                                description: 'The largest number of pods that the
                                  function can have in each cluster. Only Knative
                                  adds pods under load. On Knative, changing this
                                  field restarts the pods. Without Knative, it only
                                  limits the number of pods that `replicas` and `nfr_requirements.min_throughput_rps`
                                  ask for. Default: the deployment''s `replicas.max`,
                                  otherwise no limit. A change adds or removes pods,
                                  and restarts none.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              memory_limit:
                                description: The most memory that each pod of the
                                  function can use, such as `512Mi` or `1Gi`; Kubernetes
                                  kills a container that uses more. `512m` is refused,
                                  because `m` means thousandths of a byte. If `env_overrides`
                                  sets a limit below the request but no new request,
                                  the request is lowered to match. A change restarts
                                  functions; the objects stay. Write a string or a
                                  number.
                                x-kubernetes-preserve-unknown-fields: true
                              memory_request:
                                description: The memory that Kubernetes reserves for
                                  each pod of the function, such as `256Mi` or `1Gi`.
                                  It must not exceed `memory_limit`. If `env_overrides`
                                  sets a request above the limit but no new limit,
                                  the limit is raised to match. A change restarts
                                  functions; the objects stay. Write a string or a
                                  number.
                                x-kubernetes-preserve-unknown-fields: true
                              min_scale:
                                description: 'The number of pods that the function
                                  runs in each cluster; `nfr_requirements.min_throughput_rps`
                                  can raise it. This field overrides the deployment''s
                                  `replicas.target` and `replicas.min`, and must not
                                  exceed `max_scale`. On Knative it is only the minimum,
                                  and a change restarts the pods. Without Knative,
                                  0 means that the function does not run. Default:
                                  the deployment''s `replicas.target` or `replicas.min`,
                                  otherwise 1 (Knative may scale to 0). A change adds
                                  or removes pods, and restarts none.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              need_http2:
                                description: If true, the function's pods get the
                                  annotation `oaas.io/http2`, or `networking.knative.dev/http2`
                                  on Knative, for other tools to read. The platform
                                  itself calls the function in the same way with either
                                  value. A change restarts functions; the objects
                                  stay.
                                type: boolean
                              port:
                                description: 'The TCP port on which the function''s
                                  container listens, from 1 to 65535. Default: 80,
                                  or 8080 on Knative. A change restarts functions;
                                  the objects stay.'
                                format: int64
                                maximum: 65535
                                minimum: 0
                                type: integer
                              wasm_fuel:
                                description: 'The most work that one invocation of
                                  a WebAssembly module can do, in units of about one
                                  instruction. An invocation that uses up its fuel
                                  fails. For a container, this field is ignored, and
                                  changing it restarts nothing. Default: 1000000000.
                                  A change ends the data grid.'
                                format: int64
                                minimum: 0
                                type: integer
                              wasm_module_url:
                                description: The address of a WebAssembly module,
                                  which the data grid downloads at each start and
                                  runs in place of a container. It begins with `http://`,
                                  `https://`, `oci://`, `oci+http://`, or `file://`
                                  for a file in the data grid's pod. With `oprc-pm
                                  apply` you can also give a path relative to your
                                  YAML file, such as `./dist/counter.wasm`, and the
                                  command uploads that module (up to 64 MiB). A change
                                  ends the data grid.
                                type: string
                            type: object
                          pull_secrets:
                            description: 'Kubernetes Secrets with the registry credentials
                              for pulling the function''s image, at most 32. They
                              are used in place of those of the service account. Names
                              and limits are the same as for `secrets`: in the project
                              `web`, `registry` means the Secret `oaas.web.registry`.
                              A change restarts functions; the objects stay.'
                            items:
                              type: string
                            type: array
                          secrets:
                            description: Up to 32 Kubernetes Secrets whose keys become
                              environment variables of the function's container. A
                              WebAssembly module or a function on Knative cannot have
                              any. The name `db` means the Secret `oaas.web.db` in
                              the project `web`, and `oaas.default.db` in the default
                              project. Create that Secret in the CRM's namespace of
                              each cluster. A Secret later in the list overrides an
                              earlier one, and `config` overrides both. A list in
                              `env_overrides` adds to the function's list. A change
                              restarts functions; the objects stay.
                            items:
                              type: string
                            type: array
                        type: object
                      description: 'Function settings that differ in one cluster or
                        targeted environment, such as `{edge-1: {provision_config:
                        {cpu_limit: 500m}}}`. Settings that an entry leaves out keep
                        their values. Each cluster uses only one entry. It looks first
                        under its own name, then under the target that it stands in
                        for, and then under its environment. An entry for an unknown
                        cluster or function has no effect and gets a warning.'
                      type: object
                    env_templates:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      description: 'The template with which the CRM runs the functions,
                        for each cluster or targeted environment, such as `{edge-1:
                        k8s_deployment}`. `knative` runs them as Knative services,
                        and `k8s_deployment`, `edge` and `dev` run them as Kubernetes
                        Deployments. If the CRM does not know the name, it chooses
                        a template itself. Default: the CRM chooses. A change ends
                        the data grid.'
                      type: object
                    failover:
                      description: What happens when one of the deployment's clusters
                        is lost. By default, the deployment waits for the cluster
                        to return. If a cluster is already lost, a change here can
                        start a move at once. A change restarts nothing.
                      properties:
                        backups:
                          description: 'The clusters that can replace a target that
                            is lost or drained, in order of preference. If none of
                            them fits, the deployment stays where it is. A cluster
                            cannot be both in this list and in `target_envs`. Default:
                            for a named cluster, any cluster in `available_envs` that
                            fits; for an environment, its other clusters. A change
                            restarts nothing.'
                          items:
                            type: string
                          type: array
                        enabled:
                          description: If true, another cluster replaces a cluster
                            that has been `Unhealthy` for the time in `toleration`.
                            The old unit is removed once the new one runs and the
                            old cluster is reachable again. A deployment on a volume
                            waits for permission instead, because the volume cannot
                            move. A change restarts nothing.
                          type: boolean
                        failback:
                          description: 'If true, the deployment moves back to its
                            target (the cluster or environment in `target_envs`) once
                            that target is healthy again. If false, it stays in the
                            stand-in cluster. A deployment without targets never moves
                            back. Default: true. A change may move deployments to
                            other clusters.'
                          type: boolean
                        toleration:
                          description: 'How long a cluster must be `Unhealthy` before
                            the deployment leaves it. Write a duration such as `90s`
                            or `2m`, or a number of seconds. Default: the setting
                            `crm.failover.toleration` (5 minutes). A change restarts
                            nothing. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                      type: object
                    functions:
                      description: 'The complete list of functions to run, in place
                        of those that the class binds in the package. An entry inherits
                        nothing from the package, so it must repeat the image, variables
                        and secrets, and later changes to the package''s functions
                        do not reach it. To change only a few settings, use `env_overrides`
                        or `replicas` instead. Default: the functions that the class
                        binds, as the package defines them.'
                      items:
                        properties:
                          available_location:
                            description: Has no effect. It is stored and sent to the
                              CRM, which does not use it. To choose clusters, use
                              `target_envs` or `placement`.
                            type: string
                          config:
                            additionalProperties:
                              x-kubernetes-preserve-unknown-fields: true
                            description: 'Environment variables for the function''s
                              container, such as `{LOG_LEVEL: debug}`; a WebAssembly
                              module does not get them. They replace all of the function''s
                              `config` in the package. Everyone who can read the deployment
                              can read the values, so put passwords in `secrets`.
                              A change restarts functions; the objects stay.'
                            type: object
                          description:
                            description: Has no effect. It is stored to explain the
                              function to its users.
                            type: string
                          function_key:
                            description: The `key` of the function, as the class's
                              bindings name it. If the list has the same key twice,
                              the first entry is used. A change ends the data grid.
                            type: string
                          provision_config:
                            description: 'What a function runs, with which resources,
                              and in how many pods. A function needs `container_image`
                              or `wasm_module_url` to run. A module ignores all other
                              fields here except `wasm_fuel`. In `env_overrides`,
                              a field that is left out keeps the function''s own value.
                              There, `max_concurrency: 0` and `need_http2: false`
                              count as left out. A change restarts functions; the
                              objects stay.'
                            properties:
                              container_image:
                                description: The container image that the function
                                  runs, such as `ghcr.io/me/web:1.4`. After a change,
                                  the old pods keep serving until the new ones are
                                  ready. Switching between an image and a module replaces
                                  the data grid. A change restarts functions; the
                                  objects stay.
                                type: string
                              cpu_limit:
                                description: The most CPU that each pod of the function
                                  can use, in cores, such as `"2"` or `500m` (half
                                  a core). If `env_overrides` sets a limit below the
                                  request but no new request, the request is lowered
                                  to match. A change restarts functions; the objects
                                  stay. Write a string or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              cpu_request:
                                description: The CPU that Kubernetes reserves for
                                  each pod of the function, in cores, such as `"2"`
                                  or `500m` (half a core). It must not exceed `cpu_limit`.
                                  If `env_overrides` sets a request above the limit
                                  but no new limit, the limit is raised to match.
                                  A change restarts functions; the objects stay. Write
                                  a string or a number.
                                x-kubernetes-preserve-unknown-fields: true
                              max_concurrency:
                                description: 'The largest number of requests that
                                  one pod handles at the same time; 0 sets no limit.
                                  Only Knative uses it. Without Knative, a change
                                  restarts nothing. Default: 0. A change restarts
                                  functions; the objects stay.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              max_scale:
                                description: 'The largest number of pods that the
                                  function can have in each cluster. Only Knative
                                  adds pods under load. On Knative, changing this
                                  field restarts the pods. Without Knative, it only
                                  limits the number of pods that `replicas` and `nfr_requirements.min_throughput_rps`
                                  ask for. Default: the deployment''s `replicas.max`,
                                  otherwise no limit. A change adds or removes pods,
                                  and restarts none.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              memory_limit:
                                description: The most memory that each pod of the
                                  function can use, such as `512Mi` or `1Gi`; Kubernetes
                                  kills a container that uses more. `512m` is refused,
                                  because `m` means thousandths of a byte. If `env_overrides`
                                  sets a limit below the request but no new request,
                                  the request is lowered to match. A change restarts
                                  functions; the objects stay. Write a string or a
                                  number.
                                x-kubernetes-preserve-unknown-fields: true
                              memory_request:
                                description: The memory that Kubernetes reserves for
                                  each pod of the function, such as `256Mi` or `1Gi`.
                                  It must not exceed `memory_limit`. If `env_overrides`
                                  sets a request above the limit but no new limit,
                                  the limit is raised to match. A change restarts
                                  functions; the objects stay. Write a string or a
                                  number.
                                x-kubernetes-preserve-unknown-fields: true
                              min_scale:
                                description: 'The number of pods that the function
                                  runs in each cluster; `nfr_requirements.min_throughput_rps`
                                  can raise it. This field overrides the deployment''s
                                  `replicas.target` and `replicas.min`, and must not
                                  exceed `max_scale`. On Knative it is only the minimum,
                                  and a change restarts the pods. Without Knative,
                                  0 means that the function does not run. Default:
                                  the deployment''s `replicas.target` or `replicas.min`,
                                  otherwise 1 (Knative may scale to 0). A change adds
                                  or removes pods, and restarts none.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              need_http2:
                                description: If true, the function's pods get the
                                  annotation `oaas.io/http2`, or `networking.knative.dev/http2`
                                  on Knative, for other tools to read. The platform
                                  itself calls the function in the same way with either
                                  value. A change restarts functions; the objects
                                  stay.
                                type: boolean
                              port:
                                description: 'The TCP port on which the function''s
                                  container listens, from 1 to 65535. Default: 80,
                                  or 8080 on Knative. A change restarts functions;
                                  the objects stay.'
                                format: int64
                                maximum: 65535
                                minimum: 0
                                type: integer
                              wasm_fuel:
                                description: 'The most work that one invocation of
                                  a WebAssembly module can do, in units of about one
                                  instruction. An invocation that uses up its fuel
                                  fails. For a container, this field is ignored, and
                                  changing it restarts nothing. Default: 1000000000.
                                  A change ends the data grid.'
                                format: int64
                                minimum: 0
                                type: integer
                              wasm_module_url:
                                description: The address of a WebAssembly module,
                                  which the data grid downloads at each start and
                                  runs in place of a container. It begins with `http://`,
                                  `https://`, `oci://`, `oci+http://`, or `file://`
                                  for a file in the data grid's pod. With `oprc-pm
                                  apply` you can also give a path relative to your
                                  YAML file, such as `./dist/counter.wasm`, and the
                                  command uploads that module (up to 64 MiB). A change
                                  ends the data grid.
                                type: string
                            type: object
                          pull_secrets:
                            description: 'Kubernetes Secrets with the registry credentials
                              for pulling the function''s image, at most 32. They
                              are used in place of those of the service account. Names
                              and limits are the same as for `secrets`: in the project
                              `web`, `registry` means the Secret `oaas.web.registry`.
                              A change restarts functions; the objects stay.'
                            items:
                              type: string
                            type: array
                          qos_requirement:
                            description: Has no effect. It is stored, and `apply`
                              warns about it. Use the deployment's `nfr_requirements`
                              instead.
                            properties:
                              availability:
                                description: Has no effect. If you write `qos_requirement`,
                                  this field is required and must be between 0 and
                                  1. Use `nfr_requirements.availability` instead.
                                type: number
                              throughput:
                                description: Has no effect. Use `nfr_requirements.min_throughput_rps`
                                  instead.
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            required:
                            - availability
                            type: object
                          secrets:
                            description: Up to 32 Kubernetes Secrets whose keys become
                              environment variables of the function's container. A
                              WebAssembly module or a function on Knative cannot have
                              any. The name `db` means the Secret `oaas.web.db` in
                              the project `web`, and `oaas.default.db` in the default
                              project. Create that Secret in the CRM's namespace of
                              each cluster. A Secret later in the list overrides an
                              earlier one, and `config` overrides both. A list in
                              `env_overrides` adds to the function's list. A change
                              restarts functions; the objects stay.
                            items:
                              type: string
                            type: array
                        required:
                        - function_key
                        type: object
                      type: array
                    key:
                      description: The name of the deployment, unique across all packages
                        and projects. It has at most 253 letters, digits, `.`, `_`
                        and `-`. Another value names another document.
                      type: string
                    nfr_requirements:
                      description: The availability and throughput that the deployment
                        needs. The control plane uses them to choose the number of
                        clusters and pods. It does not measure whether they are met.
                      properties:
                        availability:
                          description: 'The share of the time for which the deployment
                            should be available, as a fraction (`0.999`) or, above
                            1 and up to 100, as a percentage (`99.9`). The control
                            plane chooses as many clusters as it needs to reach this
                            value. The value does not affect the number of clusters
                            if `placement.clusters` is set, if the objects are on
                            a volume, or if `target_envs` names only clusters. Default:
                            the setting `crm.planning.availability` (0.99). A change
                            may move deployments to other clusters.'
                          type: number
                        cpu_utilization_target:
                          description: Has no effect. It is stored and sent to the
                            CRM, but the platform's CRM drops it. It must be a fraction,
                            or a percentage above 1 and up to 100.
                          type: number
                        min_throughput_rps:
                          description: The requests per second that each function
                            must be able to serve in all clusters together, at least
                            1. The control plane divides it by the number of clusters
                            and by the setting `crm.planning.replica_throughput` (100
                            by default), and runs at least that many pods in each
                            cluster, up to `max_scale`. For example, 500 in two clusters
                            gives each function 3 pods in each cluster. A change adds
                            or removes pods, and restarts none.
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      type: object
                    odgm:
                      description: Settings for the data grid (ODGM), which stores
                        the objects of the class and routes calls to its functions.
                        Each cluster of the deployment runs one data grid.
                      properties:
                        collections:
                          description: 'The names under which the data grid stores
                            objects, at most 1,000. Callers use such a name in the
                            gateway''s paths, as in `/api/class/NAME/0/objects/ID`.
                            On a volume, removing or renaming a collection makes its
                            objects unreachable, so such a change waits until you
                            allow it. Default: one collection named `PACKAGE.CLASS`.
                            A change ends the data grid.'
                          items:
                            type: string
                          type: array
                        cpu_limit:
                          description: 'The most processor time that the data grid
                            may use, in cores, such as `"1"` or `500m`. With at most
                            one core, the data grid has a single thread, and on a
                            volume it then runs a method to its end, if that method
                            only reads and writes objects. Otherwise two calls to
                            one object can lose an update. It has no effect without
                            access to the cluster''s Kubernetes. Default: `"1"` for
                            a new deployment with a module, objects and the shard
                            type `none`; otherwise no limit. A change ends the data
                            grid. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        env_node_ids:
                          additionalProperties:
                            items:
                              format: int64
                              minimum: 0
                              type: integer
                            type: array
                          description: 'The numeric ids by which the data grids know
                            each other, for each cluster or targeted environment,
                            such as `{edge-1: [1], edge-2: [2]}`. A cluster''s data
                            grid takes the first id of its list, skipping 0 and repeated
                            ids. You rarely need to set this. Default: ids that the
                            control plane generates. A change ends the data grid.'
                          type: object
                        log:
                          description: 'The log level of the data grid: `error`, `warn`,
                            `info`, `debug` or `trace`, or a filter such as `warn,openraft=error`.
                            Avoid `info`, `debug` and `trace`, because under load
                            they can make the data grid stop accepting writes until
                            it restarts. With `error`, the control plane cannot verify
                            that WebAssembly modules have loaded. Default: `warn`.
                            A change ends the data grid.'
                          type: string
                        memory_limit:
                          description: 'The most memory that the data grid and its
                            modules may use, such as `2Gi`. Above that, Kubernetes
                            restarts the data grid, which loses objects that are only
                            in memory. It has no effect without access to the cluster''s
                            Kubernetes. Default: no limit. A change ends the data
                            grid. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        options:
                          additionalProperties:
                            x-kubernetes-preserve-unknown-fields: true
                          description: 'Settings for the data grid, as names and text
                            values, such as `{offload_max_pool_size: "32"}`. They
                            override the class''s `options` by name. On a volume,
                            `storage_path` must be below `/data` and `storage_backend`
                            must be `fjall`, and changing either makes the stored
                            objects unreachable. A change ends the data grid.'
                          type: object
                        partition_count:
                          description: 'The number of partitions into which each collection
                            is divided, at least 1. Callers choose the partition of
                            an object by its number, from 0, as in `/api/class/NAME/PARTITION/objects/ID`.
                            On a volume, lowering the number makes the objects of
                            the removed partitions unreachable, so such a change waits
                            until you allow it. Default: 1. A change ends the data
                            grid.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        replica_count:
                          description: 'The number of data grids that hold each partition,
                            at least 1. A value above the number of clusters is capped
                            at the number of clusters. On a volume, the count is always
                            1. With the shard type `mst`, changing the count replaces
                            only the data grids that gain or lose a partition. Default:
                            the number of clusters. A change ends the data grid.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        shard_type:
                          description: 'How the data grids replicate objects: `mst`
                            copies them between all clusters every five seconds, `raft`
                            uses Raft consensus, and `none` does not replicate. Only
                            `mst` keeps the objects when a deployment moves to another
                            cluster or changes its number of clusters. The data grid
                            treats an unknown value as `none`, and on a volume the
                            type is always `none`. Default: `mst`, or `raft` for a
                            `STRONG` class in one cluster; an existing deployment
                            keeps its default. A change ends the data grid.'
                          type: string
                        volume:
                          description: 'The volume for the objects of a class, see
                            `state_spec.persistent`; it outlives the deployment. If
                            you set this field, even to `{}`, the deployment waits
                            until its cluster can provide a volume instead of starting
                            in memory. It is refused for a deployment in several clusters,
                            unless that has `placement.everywhere`, which gives each
                            site a volume of its own. Default: for a class on a volume,
                            10Gi of the cluster''s default storage class. A change
                            restarts nothing.'
                          properties:
                            size:
                              description: 'The minimum size of the volume, such as
                                `20Gi`, and at least `1Mi`. A volume never shrinks,
                                and it grows only if its storage class allows that.
                                If the volume cannot grow, the rollout fails, but
                                the deployment keeps running. Some storage classes,
                                such as `local-path`, ignore the size. Default: `10Gi`.
                                A change restarts nothing. Write a string or a number.'
                              x-kubernetes-preserve-unknown-fields: true
                            storage_class:
                              description: 'The Kubernetes storage class of the volume,
                                as `kubectl get storageclasses` lists it. It must
                                support the access mode `ReadWriteOncePod`. An existing
                                volume cannot change its storage class. If you name
                                another one, the objects stay available, but each
                                rollout fails until you correct the name. Default:
                                the cluster''s default storage class. A change restarts
                                nothing.'
                              type: string
                            sync:
                              description: 'When the writes reach the disk. With `always`,
                                each write does before it is acknowledged, so a power
                                cut loses none. `periodic` syncs once a second, which
                                is faster on a slow disk. It has no effect without
                                a guard. Default: `always`. A change ends the data
                                grid.'
                              enum:
                              - always
                              - periodic
                              type: string
                          type: object
                        zenoh_mode:
                          description: 'How the data grid joins Zenoh, the platform''s
                            messaging network. A `client` sends everything through
                            the cluster''s router, a `peer` also connects directly
                            to other peers, and a `router` also forwards messages
                            for others. Setting `peer` where this field was absent
                            counts as a change, although `peer` is the default. Default:
                            `peer`, or `client` on a volume. A change ends the data
                            grid.'
                          type: string
                      type: object
                    package_name:
                      description: The name of the package that defines the class.
                        You can leave it out in a package's own `deployments` list.
                        Moving a deployment to another package needs `apply --take-over`
                        or files that describe both packages. The moved deployment
                        starts without the old objects, even on a volume. A change
                        ends the data grid.
                      type: string
                    package_version:
                      description: 'Pins the deployment to a version of its package,
                        such as `1.4.0`: it uses the class and the functions of that
                        version, whatever the package says later. A write that omits
                        the field keeps the stored pin, and `latest` removes it. A
                        pinned deployment can have no `functions` of its own; use
                        `env_overrides`. All members of a group have the same pin.
                        Default: the stored pin; a new deployment follows its package.
                        A change restarts functions; the objects stay.'
                      type: string
                    placement:
                      description: Rules for choosing the deployment's clusters. `selector`,
                        `requirements` and required affinity rules also apply to the
                        clusters that `target_envs` names. `oprc-pm plan -o wide`
                        shows why each cluster is chosen or not.
                      properties:
                        affinity:
                          description: 'Rules that attract the deployment to clusters
                            where certain other deployments run, such as `[{class:
                            web.Cache, weight: 80}]`. Only a change to a required
                            rule can move existing units. The deployment does not
                            follow the others when they move later. A change may move
                            deployments to other clusters.'
                          items:
                            properties:
                              class:
                                description: The class whose deployments the rule
                                  refers to, as `PACKAGE.CLASS`, or as `CLASS` for
                                  a class of the same package. Set either this field
                                  or `deployment`. A change may move deployments to
                                  other clusters.
                                type: string
                              deployment:
                                description: The `key` of another deployment that
                                  the rule refers to. Set either this field or `class`.
                                  A change may move deployments to other clusters.
                                type: string
                              required:
                                description: If true, only clusters that satisfy the
                                  rule can be chosen. If false, the rule is a preference
                                  with the given `weight`. A change may move deployments
                                  to other clusters.
                                type: boolean
                              weight:
                                description: 'How much the rule counts if it is not
                                  required, from 1 to 100. At 75, the rule influences
                                  the choice of a cluster as much as the cluster''s
                                  load (its number of units) does. Default: 50. A
                                  change restarts nothing.'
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
                          description: 'Rules that keep the deployment away from clusters
                            where certain other deployments run, such as `[{deployment:
                            batch, required: true}]`. Only a change to a required
                            rule can move existing units. A required rule also keeps
                            those others out of this deployment''s clusters, if they
                            are in the same project. If one is there all the same,
                            the deployment stays, and its condition `Planned` has
                            the reason `RuleBroken`. A change may move deployments
                            to other clusters.'
                          items:
                            properties:
                              class:
                                description: The class whose deployments the rule
                                  refers to, as `PACKAGE.CLASS`, or as `CLASS` for
                                  a class of the same package. Set either this field
                                  or `deployment`. A change may move deployments to
                                  other clusters.
                                type: string
                              deployment:
                                description: The `key` of another deployment that
                                  the rule refers to. Set either this field or `class`.
                                  A change may move deployments to other clusters.
                                type: string
                              required:
                                description: If true, only clusters that satisfy the
                                  rule can be chosen. If false, the rule is a preference
                                  with the given `weight`. A change may move deployments
                                  to other clusters.
                                type: boolean
                              weight:
                                description: 'How much the rule counts if it is not
                                  required, from 1 to 100. At 75, the rule influences
                                  the choice of a cluster as much as the cluster''s
                                  load (its number of units) does. Default: 50. A
                                  change restarts nothing.'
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
                          description: 'The number of clusters to choose, at least
                            1 and limited by the setting `crm.planning.max_clusters`
                            (50 by default). It applies to each environment in `target_envs`,
                            or to the whole deployment if there are no targets. Clusters
                            that `target_envs` names are always used, regardless of
                            this number. Unless the shard type is `mst`, changing
                            the number of clusters replaces all data grids. Default:
                            as many as `nfr_requirements.availability` needs. A change
                            may move deployments to other clusters.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        everywhere:
                          description: 'Runs the deployment in every cluster that
                            matches, now and later. Each cluster has its own objects,
                            and its own volume unless the class has `state_spec.persistent:
                            false`. `target_envs` and `available_envs` narrow the
                            clusters, and weights do not count. It can''t be combined
                            with `clusters`, `spread`, `failover.enabled`, or a shard
                            type other than `none`. It can''t be turned on while the
                            objects are in memory. Default: false. A change may move
                            deployments to other clusters.'
                          type: boolean
                        requirements:
                          description: 'Conditions on a cluster''s labels, such as
                            `[{key: region, operator: NotIn, values: [us]}]`. A cluster
                            must meet all of them, as well as `selector`. The list
                            has at most 100 entries. A change may move deployments
                            to other clusters.'
                          items:
                            properties:
                              key:
                                description: The name of the cluster label to check,
                                  such as `region`. A change may move deployments
                                  to other clusters.
                                type: string
                              operator:
                                description: With `In`, the label must have one of
                                  the `values`; with `NotIn`, it must be absent or
                                  have none of them. With `Exists`, the label must
                                  be present; with `DoesNotExist`, it must be absent.
                                  A change may move deployments to other clusters.
                                enum:
                                - In
                                - NotIn
                                - Exists
                                - DoesNotExist
                                type: string
                              values:
                                description: The label values to compare with, at
                                  most 100. `In` and `NotIn` need at least one, and
                                  `Exists` and `DoesNotExist` allow none. A change
                                  may move deployments to other clusters.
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
                          description: 'Labels that a cluster must have, with exactly
                            these values, such as `{tier: edge}`. The deployment leaves
                            a cluster that no longer matches, unless no other cluster
                            fits. A change may move deployments to other clusters.'
                          type: object
                        spread:
                          description: 'Rules that spread the chosen clusters evenly
                            over the values of a label, such as `[{label: zone}]`.
                            List the most important rule first. The rules apply when
                            a cluster is chosen, so a change does not move existing
                            units. A change restarts nothing.'
                          items:
                            properties:
                              label:
                                description: The name of the cluster label to spread
                                  over, such as `zone`. Each label can appear only
                                  once in the list. A change restarts nothing.
                                type: string
                              max_skew:
                                description: 'How many more clusters may be chosen
                                  with one value of the label than with another, at
                                  least 1. With `label: zone` and a skew of 1, two
                                  zones can get 3 and 2 clusters, but not 3 and 1.
                                  It is enforced only with `required: true`. Default:
                                  1. A change restarts nothing.'
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              required:
                                description: If true, the deployment runs in fewer
                                  clusters rather than exceed `max_skew`. If false,
                                  the control plane spreads the clusters as evenly
                                  as it can. A change restarts nothing.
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
                          description: 'Weights that replace the clusters'' own `weight`
                            for this deployment, by cluster name, such as `{edge-7:
                            200}`. A weight is between 0 and 10,000, and a higher
                            one makes the cluster a more likely choice. With 0, the
                            cluster is chosen only if the deployment names it. Default:
                            each cluster''s own `weight`. A change restarts nothing.'
                          type: object
                      type: object
                    protected:
                      description: 'If true, the deployment may run in protected clusters,
                        and only the role releaser may change it, roll it back, delete
                        it, or use its objects. It must be pinned. A write that omits
                        the field keeps the stored value. All members of a group are
                        protected, or none is. Default: the stored value; false for
                        a new deployment. A change may move deployments to other clusters.'
                      type: boolean
                    replicas:
                      description: The number of pods that each function runs in each
                        cluster. A function's own `min_scale` and `max_scale` override
                        it. It does not apply to the data grid or to WebAssembly modules,
                        and on Knative a change restarts the pods. A change adds or
                        removes pods, and restarts none.
                      properties:
                        max:
                          description: 'The largest number of pods of each function.
                            Only Knative adds pods under load. Without Knative, this
                            value only limits the number of pods that `min_scale`
                            and `nfr_requirements.min_throughput_rps` ask for. Default:
                            no limit. A change adds or removes pods, and restarts
                            none.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        min:
                          description: 'The number of pods of each function if `target`
                            is not set. It must not exceed `target` or `max`. Default:
                            1 (Knative may scale to 0). A change adds or removes pods,
                            and restarts none.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        target:
                          description: 'The number of pods of each function; on Knative
                            it is the minimum. It must be between `min` and `max`.
                            Default: the value of `min`. A change adds or removes
                            pods, and restarts none.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      type: object
                    rollback_on_partial:
                      description: 'If true, a rollout that fails in one cluster is
                        rolled back in all clusters, whatever `rollout.on_failure`
                        says. It has the same effect as `rollout.on_failure: rollback`.
                        Default: the setting `crm.deploy.rollback_on_partial` (false).
                        A change restarts nothing.'
                      type: boolean
                    rollout:
                      description: How a change reaches the deployment's clusters.
                        By default, all clusters change at once, but a class at every
                        site changes at one site first. A new deployment always starts
                        in all its clusters at once. A change restarts nothing.
                      properties:
                        approved:
                          description: The last revision that you approved beyond
                            its canaries, or resumed after `ClustersDiffer`. `oprc-pm
                            rollout resume` and some rollbacks write this value, so
                            do not write it yourself. The next revision waits again.
                            A change restarts nothing.
                          type: string
                        canary:
                          description: The clusters or environments that change first.
                            After their soak and check, the other clusters wait until
                            you run `oprc-pm rollout resume`. The first revision of
                            a deployment needs no approval. A change restarts nothing.
                          items:
                            type: string
                          type: array
                        check:
                          description: A call that decides whether a wave is good.
                            The leader makes it in each cluster that has just changed,
                            every 10 seconds, until the soak has ended and the call
                            has succeeded. Three failures in a row fail the rollout.
                            The leader needs access to the cluster's Kubernetes.
                          properties:
                            data:
                              description: The payload of the call, with at most 4096
                                bytes. A change restarts nothing.
                              type: string
                            method:
                              description: The name of a function binding of the class.
                                The method must be safe to repeat. A change restarts
                                nothing.
                              type: string
                            object:
                              description: The ID of the object that is called. Name
                                one that nothing else uses. Leave it out for a stateless
                                method. A change restarts nothing.
                              type: string
                          type: object
                        group:
                          description: The deployments of one package that have the
                            same group are released as one. They share their revisions,
                            waves, approvals and rollbacks. A group has at most 20
                            members. Each needs `placement.everywhere`, and they must
                            agree on all settings of `rollout` except `check`. A change
                            restarts nothing.
                          type: string
                        lose_objects:
                          description: Your permission for one waiting change to replace
                            data grids and lose their objects. The flag `--lose-objects`
                            of `oprc-pm rollout resume` and `oprc-pm apply` writes
                            this value, so do not write it yourself. It identifies
                            exactly that change, and the next such change waits again.
                            A change restarts nothing.
                          type: string
                        max_offline:
                          description: 'How many of the deployment''s clusters can
                            be offline when the rollout completes. They get the revision
                            when they return. Write a number such as `2`, or a percentage
                            such as `10%`, which is rounded down. While more are offline,
                            `progress_deadline` runs. Default: 0; 50% with `placement.everywhere`,
                            unless `rollback_on_partial` is set. A change restarts
                            nothing. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        max_unavailable:
                          description: 'How many of the deployment''s clusters can
                            be without a running unit during a rollout. Once this
                            limit is reached, the rollout does not start to change
                            any cluster that is still serving. Write a number such
                            as `2`, or a percentage such as `25%`, which is rounded
                            up. Default: 1. A change restarts nothing. Write a string
                            or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        on_failure:
                          description: 'What happens when a cluster refuses the change,
                            `check` fails or `progress_deadline` passes. `pause` starts
                            no further wave until you run `oprc-pm rollout resume`,
                            and `continue` changes the remaining clusters and reports
                            the failure at the end; after a failed check it acts as
                            `pause`. `rollback` returns to the last revision that
                            ran in all clusters or, if there is none, removes the
                            new units. Default: `pause`. A change restarts nothing.'
                          enum:
                          - pause
                          - rollback
                          - continue
                          type: string
                        paused:
                          description: If true, changes that are already under way
                            in a cluster are completed, but the rollout starts in
                            no further cluster. `oprc-pm rollout pause` and `oprc-pm
                            rollout resume` set this field. `oprc-pm apply` never
                            ends a pause, even if the file says `false`. A change
                            restarts nothing.
                          type: boolean
                        pinned_class:
                          description: The class of the revision that a rollback restored.
                            The deployment runs it in place of the package's class.
                            A rollback writes this field, and it counts only together
                            with `return_to`. A write that keeps `return_to` and `functions`
                            keeps it too. Applying the deployment's own file clears
                            it.
                          properties:
                            description:
                              description: Has no effect. It is stored to explain
                                the class to its users.
                              type: string
                            function_bindings:
                              description: The methods of the class, at most 1,000.
                                Each binding gives a method a name and says which
                                function serves it. Adding or removing a binding replaces
                                the data grid, but changing their order does not.
                              items:
                                properties:
                                  access_modifier:
                                    description: 'Has no effect. `PUBLIC`, `INTERNAL`
                                      and `PRIVATE` are stored, but anyone who can
                                      reach the gateway can call the method. Default:
                                      `PUBLIC`.'
                                    enum:
                                    - PUBLIC
                                    - INTERNAL
                                    - PRIVATE
                                    type: string
                                  function_key:
                                    description: The `key` of the function that serves
                                      the method. The function must be in the same
                                      package. Several bindings can name the same
                                      function. A change ends the data grid.
                                    type: string
                                  name:
                                    description: The name by which callers invoke
                                      the method, unique within the class. It has
                                      at most 253 letters, digits, `.`, `_` and `-`.
                                      A change ends the data grid.
                                    type: string
                                  parameters:
                                    description: Has no effect. It is stored to list
                                      the names of the method's parameters, but calls
                                      are not checked against it.
                                    items:
                                      type: string
                                    type: array
                                  stateless:
                                    description: If true, callers invoke the method
                                      on the class, without an object. If false, each
                                      call names the object that the method works
                                      on. A change ends the data grid.
                                    type: boolean
                                required:
                                - function_key
                                - name
                                type: object
                              type: array
                            key:
                              description: The name of the class, unique within the
                                package, made of letters, digits, `.`, `_` and `-`.
                                To be deployed, it must end with a letter or digit,
                                and `PACKAGE.CLASS` must have at most 63 characters.
                                Changing the key creates a new class, so its deployments
                                start without the old objects, even on a volume. A
                                change ends the data grid.
                              type: string
                            options:
                              additionalProperties:
                                x-kubernetes-preserve-unknown-fields: true
                              description: 'Settings for the data grid of every deployment
                                of the class, as names and text values, such as `{offload_max_pool_size:
                                "32"}`. A deployment''s `odgm.options` override them
                                by name. Changing `storage_path` or `storage_backend`
                                makes the objects on a volume unreachable. A change
                                ends the data grid.'
                              type: object
                            state_spec:
                              description: 'How the class stores its objects. Every
                                class has a data grid, even without this field. The
                                control plane assumes that a class has no objects
                                if three things hold: this field is absent; the class
                                has methods, all `stateless`; and the deployment names
                                no `odgm.collections`. It then replaces the data grid
                                without asking for permission.'
                              properties:
                                consistency_model:
                                  description: 'With `STRONG`, a deployment counts
                                    as available only while a majority of its clusters
                                    are up, so the control plane chooses an odd number
                                    of clusters, at least 3. A new `STRONG` deployment
                                    in a single cluster also gets the shard type `raft`
                                    by default, unless it is on a volume. `NONE` needs
                                    only one cluster to be up, and `READ_YOUR_WRITE`
                                    and `BOUNDED_STALENESS` act like `NONE`. Default:
                                    `NONE`. A change may move deployments to other
                                    clusters.'
                                  enum:
                                  - NONE
                                  - READ_YOUR_WRITE
                                  - BOUNDED_STALENESS
                                  - STRONG
                                  type: string
                                default_provider:
                                  description: Has no effect. It is stored, and `apply`
                                    warns about it.
                                  type: string
                                key_specs:
                                  description: Has no effect. It is stored to list
                                    the keys of an object's state, but objects are
                                    not checked against it.
                                  items:
                                    properties:
                                      key_type:
                                        description: Has no effect. It is stored as
                                          the type of the key, and can be any line
                                          of text.
                                        type: string
                                      name:
                                        description: Has no effect. It is stored as
                                          the name of the key.
                                        type: string
                                    required:
                                    - key_type
                                    - name
                                    type: object
                                  type: array
                                persistent:
                                  description: 'Whether the objects are on a volume,
                                    where they survive a restart of the data grid.
                                    With `true`, a new deployment runs in one cluster,
                                    or at each site with `placement.everywhere`, and
                                    waits until it has its volume. With `false`, the
                                    objects are in memory. The condition `Persistent`
                                    says where they are, and why. Turning this on
                                    does not move an existing deployment to a volume.
                                    Turning it off leaves the objects behind on the
                                    volume, so that change waits for permission. Default:
                                    a volume for a new deployment of a class with
                                    objects, if it runs at every site, or without
                                    failover in one cluster whose Kubernetes is accessible
                                    and has a default storage class; otherwise memory.
                                    A change ends the data grid.'
                                  type: boolean
                                serialization_format:
                                  description: Has no effect. It is stored, and `apply`
                                    warns about it.
                                  type: string
                              type: object
                          required:
                          - key
                          type: object
                        progress_deadline:
                          description: 'How long the rollout can go without progress
                            before it fails, such as `90s` or `10m`. The time starts
                            again whenever a wave begins, a cluster finishes, or a
                            data grid has compiled its modules for another partition.
                            Default: `10m`. A change restarts nothing. Write a string
                            or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        return_to:
                          description: The number of the revision that a rollback
                            restored. A rollback writes this field, and applying the
                            deployment's own file clears it. Setting it yourself does
                            not roll anything back; use `oprc-pm rollout undo` for
                            that. A change restarts nothing.
                          format: int64
                          minimum: 0
                          type: integer
                        soak:
                          description: 'How long the units of a wave must run before
                            the next wave starts. The last wave soaks only if there
                            is a `check`. Write a duration such as `90s` or `2m`,
                            or a number of seconds. Default: `0s`. A change restarts
                            nothing. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        strategy:
                          description: 'With `parallel`, all clusters change at once,
                            and `wave`, `max_unavailable` and `soak` are ignored.
                            With `waves`, a few clusters change at a time, and the
                            next wave starts when their units run. Default: `waves`
                            if `wave`, `max_unavailable` or `soak` is set, otherwise
                            `parallel`; with `placement.everywhere` and no `canary`,
                            one site then goes first (for a deployment from before
                            release 1.0, only if it has a `check`). A change restarts
                            nothing.'
                          enum:
                          - parallel
                          - waves
                          type: string
                        wave:
                          description: 'How many clusters change together in one wave.
                            Write a number such as `2`, or a percentage of the deployment''s
                            clusters such as `25%`, which is rounded up. Default:
                            1. A change restarts nothing. Write a string or a number.'
                          x-kubernetes-preserve-unknown-fields: true
                        withdrawn:
                          description: True if the group was rolled back to a revision
                            from before this deployment was a member. Its units are
                            then removed, unless they may hold objects. A rollback
                            writes this field, and it counts only together with `return_to`.
                            Applying the deployment's own file clears it. A change
                            restarts nothing.
                          type: boolean
                      type: object
                    target_clusters:
                      description: Another name for target_envs.
                      items:
                        type: string
                      type: array
                    target_envs:
                      description: 'The clusters or environments to run in, such as
                        `[edge-1, production]`; an unknown name is stored with a warning.
                        The deployment runs in each named cluster, and in as many
                        clusters of each named environment as `placement.clusters`
                        or `nfr_requirements.availability` requires. Objects move
                        to a new cluster only with the shard type `mst`, and never
                        from a volume. A change that would lose objects waits for
                        permission. Its other name is `target_clusters`. Default:
                        for a new deployment without `available_envs` or `placement`,
                        the setting `crm.default_cluster` if it is set; otherwise
                        the control plane chooses. A change may move deployments to
                        other clusters.'
                      items:
                        type: string
                      type: array
                    telemetry:
                      description: 'OpenTelemetry settings for the data grid and the
                        functions'' containers, which get them as `OTEL_` environment
                        variables. The CRM''s own settings name the collector that
                        receives the data. Default: the CRM''s setting `OPRC_CRM_OTEL_ENABLED`
                        decides. A change ends the data grid.'
                      properties:
                        enabled:
                          description: 'If true, the data grid and the functions are
                            told to export telemetry. If false, they are not, whatever
                            the CRM''s own settings say. Default: true if `telemetry`
                            is present. A change ends the data grid.'
                          type: boolean
                        logs:
                          description: If true, logs are exported. It sets the variable
                            `OTEL_LOGS_ENABLED`. A change ends the data grid.
                          type: boolean
                        metrics:
                          description: Has no effect. The platform's CRM does not
                            pass it on to the pods, but a change still replaces the
                            data grid. A change ends the data grid.
                          type: boolean
                        resource_attributes:
                          additionalProperties:
                            x-kubernetes-preserve-unknown-fields: true
                          description: 'Attributes that are added to all exported
                            data, such as `{team: web}`. A name must not contain `,`
                            or `=`. In a value, write a comma as `%2C`. A change ends
                            the data grid.'
                          type: object
                        sampling_rate:
                          description: 'The fraction of traces that are recorded,
                            from 0 (none) to 1 (all). Default: 0.1. A change ends
                            the data grid.'
                          type: number
                        service_name:
                          description: 'The service name under which the data grid
                            and all functions report. It sets the variable `OTEL_SERVICE_NAME`.
                            Default: the unit''s id, with `-odgm` added for the data
                            grid. A change ends the data grid.'
                          type: string
                        traces:
                          description: 'If true, traces are exported. It sets the
                            variable `OTEL_TRACES_ENABLED`. Default: true. A change
                            ends the data grid.'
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
                description: 'If true, the package''s deployments are frozen: no unit
                  is created, changed or moved, and they report `PackageDisabled`.
                  Units that already run keep running. Changes that you make in the
                  meantime take effect when you enable the package again. While the
                  package has a protected deployment, a write that omits the field
                  keeps it, and a change needs the releaser role. A change restarts
                  nothing.'
                type: boolean
              functions:
                description: The functions of the package, at most 10,000. A function
                  is a container image or a WebAssembly module. It runs in each deployment
                  of a class that binds it.
                items:
                  properties:
                    config:
                      additionalProperties:
                        x-kubernetes-preserve-unknown-fields: true
                      description: 'Environment variables for the function''s container,
                        such as `{LOG_LEVEL: debug}`; a WebAssembly module does not
                        get them. A name can have any printable ASCII characters except
                        `=`. Everyone who can read the package can read the values,
                        so put passwords in `secrets`. A change restarts functions;
                        the objects stay.'
                      type: object
                    description:
                      description: Has no effect. It is stored to explain the function
                        to its users.
                      type: string
                    function_type:
                      description: 'Has no effect. `BUILTIN`, `CUSTOM`, `MACRO`, `LOGICAL`
                        and `WASM` are stored, but only `provision_config` decides
                        whether a container or a module runs. Default: `CUSTOM`.'
                      enum:
                      - BUILTIN
                      - CUSTOM
                      - MACRO
                      - LOGICAL
                      - WASM
                      type: string
                    key:
                      description: The name of the function, unique within the package.
                        Bindings and deployments refer to it as `function_key`. It
                        has at most 253 letters, digits, `.`, `_` and `-`. A change
                        ends the data grid.
                      type: string
                    provision_config:
                      description: 'What a function runs, with which resources, and
                        in how many pods. A function needs `container_image` or `wasm_module_url`
                        to run. A module ignores all other fields here except `wasm_fuel`.
                        In `env_overrides`, a field that is left out keeps the function''s
                        own value. There, `max_concurrency: 0` and `need_http2: false`
                        count as left out. A change restarts functions; the objects
                        stay.'
                      properties:
                        container_image:
                          description: The container image that the function runs,
                            such as `ghcr.io/me/web:1.4`. After a change, the old
                            pods keep serving until the new ones are ready. Switching
                            between an image and a module replaces the data grid.
                            A change restarts functions; the objects stay.
                          type: string
                        cpu_limit:
                          description: The most CPU that each pod of the function
                            can use, in cores, such as `"2"` or `500m` (half a core).
                            If `env_overrides` sets a limit below the request but
                            no new request, the request is lowered to match. A change
                            restarts functions; the objects stay. Write a string or
                            a number.
                          x-kubernetes-preserve-unknown-fields: true
                        cpu_request:
                          description: The CPU that Kubernetes reserves for each pod
                            of the function, in cores, such as `"2"` or `500m` (half
                            a core). It must not exceed `cpu_limit`. If `env_overrides`
                            sets a request above the limit but no new limit, the limit
                            is raised to match. A change restarts functions; the objects
                            stay. Write a string or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        max_concurrency:
                          description: 'The largest number of requests that one pod
                            handles at the same time; 0 sets no limit. Only Knative
                            uses it. Without Knative, a change restarts nothing. Default:
                            0. A change restarts functions; the objects stay.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        max_scale:
                          description: 'The largest number of pods that the function
                            can have in each cluster. Only Knative adds pods under
                            load. On Knative, changing this field restarts the pods.
                            Without Knative, it only limits the number of pods that
                            `replicas` and `nfr_requirements.min_throughput_rps` ask
                            for. Default: the deployment''s `replicas.max`, otherwise
                            no limit. A change adds or removes pods, and restarts
                            none.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        memory_limit:
                          description: The most memory that each pod of the function
                            can use, such as `512Mi` or `1Gi`; Kubernetes kills a
                            container that uses more. `512m` is refused, because `m`
                            means thousandths of a byte. If `env_overrides` sets a
                            limit below the request but no new request, the request
                            is lowered to match. A change restarts functions; the
                            objects stay. Write a string or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        memory_request:
                          description: The memory that Kubernetes reserves for each
                            pod of the function, such as `256Mi` or `1Gi`. It must
                            not exceed `memory_limit`. If `env_overrides` sets a request
                            above the limit but no new limit, the limit is raised
                            to match. A change restarts functions; the objects stay.
                            Write a string or a number.
                          x-kubernetes-preserve-unknown-fields: true
                        min_scale:
                          description: 'The number of pods that the function runs
                            in each cluster; `nfr_requirements.min_throughput_rps`
                            can raise it. This field overrides the deployment''s `replicas.target`
                            and `replicas.min`, and must not exceed `max_scale`. On
                            Knative it is only the minimum, and a change restarts
                            the pods. Without Knative, 0 means that the function does
                            not run. Default: the deployment''s `replicas.target`
                            or `replicas.min`, otherwise 1 (Knative may scale to 0).
                            A change adds or removes pods, and restarts none.'
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        need_http2:
                          description: If true, the function's pods get the annotation
                            `oaas.io/http2`, or `networking.knative.dev/http2` on
                            Knative, for other tools to read. The platform itself
                            calls the function in the same way with either value.
                            A change restarts functions; the objects stay.
                          type: boolean
                        port:
                          description: 'The TCP port on which the function''s container
                            listens, from 1 to 65535. Default: 80, or 8080 on Knative.
                            A change restarts functions; the objects stay.'
                          format: int64
                          maximum: 65535
                          minimum: 0
                          type: integer
                        wasm_fuel:
                          description: 'The most work that one invocation of a WebAssembly
                            module can do, in units of about one instruction. An invocation
                            that uses up its fuel fails. For a container, this field
                            is ignored, and changing it restarts nothing. Default:
                            1000000000. A change ends the data grid.'
                          format: int64
                          minimum: 0
                          type: integer
                        wasm_module_url:
                          description: The address of a WebAssembly module, which
                            the data grid downloads at each start and runs in place
                            of a container. It begins with `http://`, `https://`,
                            `oci://`, `oci+http://`, or `file://` for a file in the
                            data grid's pod. With `oprc-pm apply` you can also give
                            a path relative to your YAML file, such as `./dist/counter.wasm`,
                            and the command uploads that module (up to 64 MiB). A
                            change ends the data grid.
                          type: string
                      type: object
                    pull_secrets:
                      description: 'Kubernetes Secrets with the registry credentials
                        for pulling the function''s image, at most 32. They are used
                        in place of those of the service account. Names and limits
                        are the same as for `secrets`: in the project `web`, `registry`
                        means the Secret `oaas.web.registry`. A change restarts functions;
                        the objects stay.'
                      items:
                        type: string
                      type: array
                    secrets:
                      description: Up to 32 Kubernetes Secrets whose keys become environment
                        variables of the function's container. A WebAssembly module
                        or a function on Knative cannot have any. The name `db` means
                        the Secret `oaas.web.db` in the project `web`, and `oaas.default.db`
                        in the default project. Create that Secret in the CRM's namespace
                        of each cluster. A Secret later in the list overrides an earlier
                        one, and `config` overrides both. A list in `env_overrides`
                        adds to the function's list. A change restarts functions;
                        the objects stay.
                      items:
                        type: string
                      type: array
                  required:
                  - key
                  type: object
                type: array
              metadata:
                description: Information about the package for its users. It does
                  not change what runs. A change restarts nothing.
                properties:
                  author:
                    description: Has no effect. It is stored to name the author of
                      the package, in one line of text.
                    type: string
                  created_at:
                    description: Has no effect. It is stored as you write it, and
                      must be an RFC 3339 time such as `2026-03-27T15:04:05Z`. The
                      control plane records its own time in the package's top-level
                      `created_at`.
                    type: string
                  description:
                    description: Has no effect. It is stored to explain the package
                      to its users.
                    type: string
                  tags:
                    description: Words by which you can filter the list of packages.
                      A package can have up to 1,000 tags of at most 128 bytes each.
                      A change restarts nothing.
                    items:
                      type: string
                    type: array
                  updated_at:
                    description: Has no effect. It is stored as you write it, and
                      must be an RFC 3339 time such as `2026-03-27T15:04:05Z`. The
                      control plane records its own time in the package's top-level
                      `updated_at`.
                    type: string
                type: object
              name:
                description: The name of the package, unique across all projects.
                  It has at most 253 letters, digits, `.`, `_` and `-`. To be deployed,
                  it must begin with a letter or digit, and `PACKAGE.CLASS` must have
                  at most 63 characters. Another value names another document.
                type: string
                x-kubernetes-validations:
                - message: 'name stays: make another resource, and delete this one'
                  rule: self == oldSelf
              version:
                description: The version of this content, such as `1.4.0`. A plain
                  write may change the content and keep the version. `apply --version`
                  sets it, and also stores the content as an immutable version that
                  deployments can pin. Constraints compare it for the deployments
                  that follow the package. A change restarts nothing. Write a string
                  or a number.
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
