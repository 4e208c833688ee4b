# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The package that thumbs depends on. It has a pipeline of its own.
name: codec
classes:
  - key: Codec
    function_bindings: [{name: ping, function_key: codec, stateless: true}]
functions:
  - {key: codec, provision_config: {container_image: "codec:1.2"}}
