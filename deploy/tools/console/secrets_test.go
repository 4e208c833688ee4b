package main

import (
	"net/http"
	"testing"
)

// Fault: A function's Secret does not exist.
// Expected: The pages give its name in Kubernetes, and the command that creates it can be copied alone.
func TestSecrets(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t, "--as", "platform")
	p.misbehave(`{"missing_secrets": ["oaas.default.mail"]}`)
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", `name: shop
classes: [{key: Cart, function_bindings: [{name: add, function_key: Cart.add}]}]
functions: [{key: Cart.add, provision_config: {container_image: "registry.example.com/cart:1"}, secrets: [db], pull_secrets: [registry]}]
deployments: [{key: cart, class_key: Cart, target_envs: [oaas-1, oaas-2], env_overrides: {oaas-2: {secrets: [mail]}}}]`)
	b.open(p.url + "/#/deployments/cart")
	b.see("secret oaas.default.db; pull secret oaas.default.registry", "secrets oaas.default.db, oaas.default.mail")
	b.wait("the command", `/^kubectl .* oaas.default.mail --from-literal=KEY=VALUE$/.test(document.querySelector(".reason code:last-child")?.innerText)`)
	b.wait("no full stop", `document.querySelector(".reason").innerText.endsWith("VALUE")`)
	b.picture("secrets", "deployment", "light")
	eval[string](b, `document.querySelector("[aria-label=Units]").scrollIntoView(), ""`)
	b.picture("secrets", "units", "light")
	b.goTo("#/packages/shop")
	b.see("class Cart")
	b.wait("the table", `/oaas.default.db\s+variables of Cart.add/.test(document.querySelector("[aria-label=Secrets]")?.innerText)`)
	eval[string](b, `document.querySelector("[aria-label=Secrets]").scrollIntoView(), ""`)
	b.picture("secrets", "package", "light")
}
