name: base
version: "1.0"
classes: []
functions: []
---
name: shop
version: "1.2"
dependencies: [base]
metadata: {author: Ann, description: Carts, tags: [retail]}
classes:
  - key: Cart
    description: What somebody will buy
    state_spec:
      key_specs: [{name: id, key_type: text}]
      default_provider: memory
      consistency_model: STRONG
      persistent: true
      serialization_format: json
    function_bindings:
      - {name: add, function_key: Cart.add, access_modifier: PUBLIC, stateless: false, parameters: [what]}
  - key: Search
    function_bindings:
      - {name: find, function_key: Search.find, access_modifier: PUBLIC, stateless: true}
functions:
  - key: Cart.add
    function_type: CUSTOM
    provision_config:
      container_image: shop/cart:1
      port: 80
      max_concurrency: 9
      need_http2: true
      cpu_request: 100m
      memory_request: 64Mi
      cpu_limit: "1"
      memory_limit: 1Gi
      min_scale: 1
      max_scale: 5
    config: {LOG: info}
  - key: Search.find
    function_type: CUSTOM
    provision_config: {container_image: "shop/search:1"}
deployments:
  - key: cart
    package_name: shop
    class_key: Cart
    target_envs: [oaas-1]
    nfr_requirements: {availability: 0.99, min_throughput_rps: 150, cpu_utilization_target: 0.7}
    odgm: {collections: [carts], partition_count: 3, replica_count: 1}
  - key: search
    package_name: shop
    class_key: Search
    target_envs: [oaas-2]
    replicas: {min: 1, max: 4, target: 2}
