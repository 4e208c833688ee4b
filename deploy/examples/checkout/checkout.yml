# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# A checkout at every site with the label tier=edge. Compile checkout.ts first, as docs/retail.md shows.
name: retail
version: "1.0"
classes:
  - key: Checkout
    state_spec: {persistent: true}
    function_bindings:
      - {name: ping, function_key: code, stateless: true}
      - {name: sell, function_key: code}
      - {name: takings, function_key: code}
      - {name: receipt, function_key: code}
functions:
  - key: code
    function_type: WASM
    provision_config: {wasm_module_url: ./dist/checkout.wasm}
deployments:
  - key: checkout
    class_key: Checkout
    placement: {everywhere: true, selector: {tier: edge}}
    # With one core, a repeated call can't overlap the call that timed out.
    odgm: {cpu_limit: "1", memory_limit: 2Gi}
    rollout: {wave: 1, check: {method: ping}, on_failure: rollback}
    backup: {interval: 24h, changes: true}
