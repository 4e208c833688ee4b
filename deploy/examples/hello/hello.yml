# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The package of the README. Its image exists only in the simulator, where the tag "throws" makes every
# call fail. dev.yml and prod.yml hold its deployments.
name: hello
classes:
  - key: Greeter
    function_bindings:
      - {name: greet, function_key: greet, stateless: true}
functions:
  - key: greet
    provision_config: {container_image: "greeter:1"}
