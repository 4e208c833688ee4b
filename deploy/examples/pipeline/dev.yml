# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployments of thumbs in dev. They are one group, so they are released and rolled back together.
name: thumbs
deployments:
  - key: resize-dev
    class_key: Resize
    placement: {everywhere: true, selector: {env: dev}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-dev, wave: 1, check: {method: ping}, on_failure: rollback}
  - key: crop-dev
    class_key: Crop
    placement: {everywhere: true, selector: {env: dev}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-dev, wave: 1, check: {method: ping}, on_failure: rollback}
  - key: label-dev
    class_key: Label
    placement: {everywhere: true, selector: {env: dev}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-dev, wave: 1, check: {method: ping}, on_failure: rollback}
