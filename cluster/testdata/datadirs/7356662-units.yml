# What runs in 7356662-units.tar.gz. The nodes had no access to Kubernetes.
name: cards
version: "1"
classes:
  - key: Hand
    options: {batch_size: "64"}
    state_spec: {consistency_model: STRONG, persistent: true}
    function_bindings: [{name: play, function_key: Hand.play}]
  - key: Dealer
    function_bindings: [{name: deal, function_key: Dealer.deal, stateless: true}]
functions:
  - {key: Hand.play, function_type: WASM, provision_config: {wasm_module_url: "https://modules.example/hand.wasm", wasm_fuel: 1000000}}
  - {key: Dealer.deal, provision_config: {container_image: "img/dealer:1"}}
deployments:
  - {key: hand, class_key: Hand, target_envs: [oaas-1], odgm: {partition_count: 2, options: {batch_size: "128"}}}
  - {key: dealer, class_key: Dealer, target_envs: [web, oaas-1], odgm: {zenoh_mode: peer}}
