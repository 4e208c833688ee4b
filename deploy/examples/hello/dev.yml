# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json
# The deployment of hello.yml in dev. A version whose method fails is rolled back.
key: hello-dev
package_name: hello
class_key: Greeter
target_envs: [oaas-1]
rollout: {check: {method: greet}, on_failure: rollback}
