# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# Two packages, one of which depends on the other, and a deployment: several
# documents in one file, applied from top to bottom. A package can only be
# stored when its dependencies are, and not be deleted while others depend on
# it.
---
name: mail
version: "0.9"
metadata:
  description: Sends messages; used by other packages.
  tags: [library]
classes:
  - key: Outbox
    function_bindings:
      - name: send
        function_key: Outbox.send
        access_modifier: PUBLIC
functions:
  - key: Outbox.send
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
    config:
      SMTP_HOST: smtp.example.org
      SMTP_PORT: 587
---
name: newsletter
version: "2.0"
metadata:
  description: Writes to everybody who asked for it.
  tags: [demo]
dependencies: [mail]
classes:
  - key: Subscriber
    state_spec:
      consistency_model: NONE
    function_bindings:
      - name: subscribe
        function_key: Subscriber.subscribe
        access_modifier: PUBLIC
functions:
  - key: Subscriber.subscribe
    provision_config:
      container_image: ghcr.io/pawissanutt/oaas-rs/echo-fn:dev-alpha
    config:
      HTTP_PORT: 80
---
# A document without classes and functions only deploys: the packages it names
# are applied elsewhere, here above.
name: newsletter
deployments:
  - key: newsletter.Subscriber
    class_key: Subscriber
    target_envs: [oaas-2]
    odgm: {zenoh_mode: client}
  - key: mail.Outbox
    package_name: mail
    class_key: Outbox
    target_envs: [oaas-2]
    odgm: {zenoh_mode: client}
