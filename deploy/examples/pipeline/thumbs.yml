# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# A service of three classes, which docs/pipeline.md takes from dev to production. The file has no
# version and no deployments: the pipeline gives the version, and each environment has its own file.
name: thumbs
dependencies: ["codec@^1.2"]
classes:
  - key: Resize
    function_bindings: [{name: ping, function_key: resize, stateless: true}]
  - key: Crop
    function_bindings: [{name: ping, function_key: crop, stateless: true}]
  - key: Label
    function_bindings: [{name: ping, function_key: label, stateless: true}]
functions:
  - {key: resize, provision_config: {container_image: "resize:1.3"}}
  - {key: crop, provision_config: {container_image: "crop:1.3"}}
  - {key: label, provision_config: {container_image: "label:1.3"}}
