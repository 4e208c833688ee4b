# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployments of thumbs in staging. They are one group, so they are released and rolled back together.
name: thumbs
deployments:
  - key: resize-staging
    class_key: Resize
    placement: {everywhere: true, selector: {env: staging}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-staging, wave: 1, check: {method: ping}, on_failure: rollback}
  - key: crop-staging
    class_key: Crop
    placement: {everywhere: true, selector: {env: staging}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-staging, wave: 1, check: {method: ping}, on_failure: rollback}
  - key: label-staging
    class_key: Label
    placement: {everywhere: true, selector: {env: staging}}
    odgm: {zenoh_mode: client}
    rollout: {group: thumbs-staging, wave: 1, check: {method: ping}, on_failure: rollback}
