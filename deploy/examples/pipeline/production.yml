# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployments of thumbs in production. They are one group, so they are released and rolled back together.
name: thumbs
deployments:
  - key: resize-prod
    class_key: Resize
    protected: true
    placement: {everywhere: true, selector: {env: production}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-prod, wave: 1, check: {method: ping}, on_failure: rollback}
  - key: crop-prod
    class_key: Crop
    protected: true
    placement: {everywhere: true, selector: {env: production}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-prod, wave: 1, check: {method: ping}, on_failure: rollback}
  - key: label-prod
    class_key: Label
    protected: true
    placement: {everywhere: true, selector: {env: production}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-prod, wave: 1, check: {method: ping}, on_failure: rollback}
