# cluster 99c382ce007663a8be7dd24a6ae761f7 at index 29
# Each document ends with "...", and the export with their number.
---
name: shop-1
base_url: http://shop-1.agent.invalid
protocol: grpc
labels:
  tier: edge
weight: 0
kubernetes:
  namespace: shop-1
detected:
  - protocol
  - kubernetes
managed_by: api
...
---
name: shop-2
base_url: http://shop-2.agent.invalid
protocol: grpc
labels:
  tier: edge
weight: 0
kubernetes:
  namespace: shop-2
detected:
  - protocol
  - kubernetes
managed_by: api
...
---
name: shop-3
base_url: http://shop-3.agent.invalid
protocol: grpc
labels:
  tier: edge
weight: 0
kubernetes:
  namespace: shop-3
detected:
  - protocol
  - kubernetes
managed_by: api
...
---
name: example
version: "1.0"
metadata:
  author: null
  description: null
  tags: []
dependencies: []
classes:
  - key: Record
    description: A record service that can store and manipulate data.
    state_spec:
      consistency_model: NONE
      persistent: false
      serialization_format: ""
    function_bindings:
      - name: echo
        function_key: Record.echo
        access_modifier: PUBLIC
        stateless: true
        parameters: []
functions:
  - key: Record.echo
    function_type: CUSTOM
    description: Echo back the provided data.
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: null
      max_concurrency: 0
      need_http2: false
      cpu_request: null
      memory_request: null
      cpu_limit: null
      memory_limit: null
      min_scale: null
      max_scale: null
    config:
      HTTP_PORT: "80"
      RUST_LOG: info
deployments: []
...
---
name: mail
version: "0.9"
metadata:
  author: null
  description: Sends messages; used by other packages.
  tags:
    - library
dependencies: []
classes:
  - key: Outbox
    description: null
    state_spec: null
    function_bindings:
      - name: send
        function_key: Outbox.send
        access_modifier: PUBLIC
        stateless: false
        parameters: []
functions:
  - key: Outbox.send
    function_type: CUSTOM
    description: null
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: null
      max_concurrency: 0
      need_http2: false
      cpu_request: null
      memory_request: null
      cpu_limit: null
      memory_limit: null
      min_scale: null
      max_scale: null
    config:
      SMTP_HOST: smtp.example.org
      SMTP_PORT: "587"
deployments: []
...
---
name: newsletter
version: "2.0"
metadata:
  author: null
  description: Writes to everybody who asked for it.
  tags:
    - demo
dependencies:
  - mail
classes:
  - key: Subscriber
    description: null
    state_spec:
      consistency_model: NONE
      persistent: false
      serialization_format: ""
    function_bindings:
      - name: subscribe
        function_key: Subscriber.subscribe
        access_modifier: PUBLIC
        stateless: false
        parameters: []
functions:
  - key: Subscriber.subscribe
    function_type: CUSTOM
    description: null
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: null
      max_concurrency: 0
      need_http2: false
      cpu_request: null
      memory_request: null
      cpu_limit: null
      memory_limit: null
      min_scale: null
      max_scale: null
    config:
      HTTP_PORT: "80"
deployments: []
...
---
name: shop
version: "1.2"
metadata:
  author: The shop team
  description: Carts and the catalogue they are filled from.
  tags:
    - retail
    - demo
dependencies: []
classes:
  - key: Cart
    description: What one customer is about to buy.
    state_spec:
      consistency_model: STRONG
      persistent: false
      serialization_format: ""
    function_bindings:
      - name: add
        function_key: Cart.add
        access_modifier: PUBLIC
        stateless: false
        parameters:
          - article
          - count
      - name: total
        function_key: Cart.total
        access_modifier: PUBLIC
        stateless: true
        parameters: []
  - key: Catalogue
    description: The articles and their prices.
    state_spec:
      consistency_model: NONE
      persistent: false
      serialization_format: ""
    function_bindings:
      - name: find
        function_key: Catalogue.find
        access_modifier: PUBLIC
        stateless: true
        parameters: []
      - name: price
        function_key: Cart.total
        access_modifier: PUBLIC
        stateless: false
        parameters: []
functions:
  - key: Cart.add
    function_type: CUSTOM
    description: Puts an article into the cart.
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: 80
      max_concurrency: 50
      need_http2: false
      cpu_request: "100m"
      memory_request: "64Mi"
      cpu_limit: "500m"
      memory_limit: "128Mi"
      min_scale: 1
      max_scale: null
    config:
      HTTP_PORT: "80"
      RUST_LOG: info
  - key: Cart.total
    function_type: CUSTOM
    description: Adds up the prices in the cart.
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: 80
      max_concurrency: 50
      need_http2: false
      cpu_request: "100m"
      memory_request: "64Mi"
      cpu_limit: "500m"
      memory_limit: "128Mi"
      min_scale: 1
      max_scale: null
    config:
      HTTP_PORT: "80"
  - key: Catalogue.find
    function_type: CUSTOM
    description: Searches the catalogue; the busiest function, so it gets more.
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: 80
      max_concurrency: 50
      need_http2: false
      cpu_request: "100m"
      memory_request: "64Mi"
      cpu_limit: "2"
      memory_limit: "1Gi"
      min_scale: 1
      max_scale: null
    config:
      HTTP_PORT: "80"
      SEARCH_INDEX: /var/lib/catalogue
deployments: []
...
---
name: shops
version: null
metadata:
  author: null
  description: null
  tags: []
dependencies: []
classes:
  - key: Till
    description: null
    state_spec:
      consistency_model: NONE
      persistent: true
      serialization_format: ""
    function_bindings:
      - name: echo
        function_key: Till.echo
        access_modifier: PUBLIC
        stateless: false
        parameters: []
functions:
  - key: Till.echo
    function_type: CUSTOM
    description: null
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: null
      max_concurrency: 0
      need_http2: false
      cpu_request: null
      memory_request: null
      cpu_limit: null
      memory_limit: null
      min_scale: null
      max_scale: null
    config:
      HTTP_PORT: "80"
deployments: []
...
---
name: thumbnails
version: "1.0.0"
metadata:
  author: null
  description: null
  tags:
    - wasm
    - demo
dependencies: []
classes:
  - key: Image
    description: A picture and its small copies.
    state_spec: null
    function_bindings:
      - name: shrink
        function_key: Image.shrink
        access_modifier: PUBLIC
        stateless: false
        parameters:
          - width
          - height
functions:
  - key: Image.shrink
    function_type: WASM
    description: null
    provision_config:
      wasm_module_url: https://example.org/modules/shrink.wasm
      port: null
      max_concurrency: 0
      need_http2: false
      cpu_request: null
      memory_request: null
      cpu_limit: null
      memory_limit: null
      min_scale: null
      max_scale: null
    config: {}
deployments: []
...
---
key: Record
package_name: example
class_key: Record
target_envs:
  - oaas-1
  - oaas-2
nfr_requirements:
  min_throughput_rps: null
  availability: null
  cpu_utilization_target: null
functions: []
...
---
key: mail.Outbox
package_name: mail
class_key: Outbox
target_envs:
  - oaas-2
nfr_requirements:
  min_throughput_rps: null
  availability: null
  cpu_utilization_target: null
functions: []
odgm:
  zenoh_mode: client
...
---
key: newsletter.Subscriber
package_name: newsletter
class_key: Subscriber
target_envs:
  - oaas-2
nfr_requirements:
  min_throughput_rps: null
  availability: null
  cpu_utilization_target: null
functions: []
odgm:
  zenoh_mode: client
...
---
key: shop.Cart
package_name: shop
class_key: Cart
target_envs:
  - oaas-1
  - oaas-2
nfr_requirements:
  min_throughput_rps: 100
  availability: 0.98
  cpu_utilization_target: null
functions: []
odgm:
  partition_count: 4
  zenoh_mode: client
...
---
key: shop.Catalogue
package_name: shop
class_key: Catalogue
target_envs:
  - oaas-1
nfr_requirements:
  min_throughput_rps: null
  availability: null
  cpu_utilization_target: null
functions:
  - function_key: Catalogue.find
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: 80
      max_concurrency: 50
      need_http2: false
      cpu_request: "100m"
      memory_request: "64Mi"
      cpu_limit: "2"
      memory_limit: "1Gi"
      min_scale: 2
      max_scale: null
    config:
      HTTP_PORT: "80"
      SEARCH_INDEX: /var/lib/catalogue
  - function_key: Cart.total
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
      port: 80
      max_concurrency: 50
      need_http2: false
      cpu_request: "100m"
      memory_request: "64Mi"
      cpu_limit: "500m"
      memory_limit: "128Mi"
      min_scale: 1
      max_scale: null
    config:
      HTTP_PORT: "80"
odgm:
  zenoh_mode: client
...
---
key: thumbnails.Image
package_name: thumbnails
class_key: Image
available_envs:
  - oaas-1
  - oaas-2
nfr_requirements:
  min_throughput_rps: null
  availability: 0.99
  cpu_utilization_target: null
functions: []
odgm:
  cpu_limit: "1"
  memory_limit: "2Gi"
  zenoh_mode: client
telemetry:
  traces: true
  sampling_rate: 0.1
  resource_attributes:
    team: media
...
---
key: till
package_name: shops
class_key: Till
nfr_requirements:
  min_throughput_rps: null
  availability: null
  cpu_utilization_target: null
functions: []
placement:
  everywhere: true
rollout:
  wave: "10%"
  max_unavailable: "10%"
...
# end of export: 16 documents
