name: tools
classes:
  - key: Hammer
    function_bindings: [{name: hit, function_key: hit, access_modifier: PUBLIC, stateless: true}]
functions: [{key: hit, function_type: CUSTOM, provision_config: {container_image: "tools/hit:1"}}]
deployments: [{key: plain, package_name: tools, class_key: Hammer}]
