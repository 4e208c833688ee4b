# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# A class at every site, each with its own objects on its own volume.
# docs/fleet.md is its guide.
name: metering
classes:
  - key: Meter
    state_spec: {persistent: true}
    function_bindings:
      - {name: echo, function_key: Meter.echo}
functions:
  - key: Meter.echo
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
    config: {HTTP_PORT: "80"}
deployments:
  - key: meter
    class_key: Meter
    placement:
      everywhere: true
      # selector: {tier: edge}   # without a selector, every cluster matches
    rollout: {wave: 10%, max_unavailable: 10%}
