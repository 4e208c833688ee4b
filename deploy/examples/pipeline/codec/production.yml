# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployment of codec in production.
name: codec
deployments:
  - key: codec-prod
    class_key: Codec
    protected: true
    placement: {everywhere: true, selector: {env: production}}
    odgm: {zenoh_mode: client}
