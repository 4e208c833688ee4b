# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployment of codec in dev.
name: codec
deployments:
  - key: codec-dev
    class_key: Codec
    placement: {everywhere: true, selector: {env: dev}}
    odgm: {zenoh_mode: client}
