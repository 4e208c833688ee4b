# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The till of the simulated shops that make run and oprc-pm dev --sites start. Its image exists
# only in the simulator, where the tag "throws" makes every call fail.
name: shops
classes:
  - key: Till
    state_spec: {persistent: true}    # its objects are on the shop's disk
    function_bindings:
      - {name: sell, function_key: till}
      - {name: ping, function_key: till, stateless: true}
functions:
  - key: till
    provision_config: {container_image: "till:1"}
deployments:
  - key: till
    class_key: Till
    placement: {everywhere: true, selector: {tier: edge}}    # at each site with this label
    rollout: {wave: 1, check: {method: ping}, on_failure: rollback}
    backup: {interval: 24h, before_change: true, changes: true}
