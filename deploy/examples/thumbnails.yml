# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# A WebAssembly function, and a deployment that says what it needs instead of
# where it runs.
name: thumbnails
version: "1.0.0"
metadata:
  tags: [wasm, demo]
classes:
  - key: Image
    description: A picture and its small copies.
    function_bindings:
      - name: shrink
        function_key: Image.shrink
        access_modifier: PUBLIC
        parameters: [width, height]
functions:
  - key: Image.shrink
    function_type: WASM
    provision_config:
      wasm_module_url: https://example.org/modules/shrink.wasm
deployments:
  - key: thumbnails.Image
    class_key: Image
    # No target_envs: the planner chooses among these, as many as the
    # requirements take.
    available_envs: [oaas-1, oaas-2]
    odgm: {zenoh_mode: client, memory_limit: 2Gi}
    nfr_requirements:
      availability: 0.99
    telemetry:
      traces: true
      sampling_rate: 0.1
      resource_attributes:
        team: media
