# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployment of codec in staging.
name: codec
deployments:
  - key: codec-staging
    class_key: Codec
    placement: {everywhere: true, selector: {env: staging}}
    odgm: {zenoh_mode: client}
