package model

import (
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

const (
	// maxSecrets bounds each list of Secrets.
	maxSecrets = 32
	// maxSecretLength is the length of a DNS label.
	maxSecretLength = 63
)

// secrets checks the Secrets that the current function or override names. The names are a boundary
// between projects, so no problem here is Unrunnable: force must not store it.
func (c *checker) secrets(config *ProvisionConfig, secrets, pullSecrets []string) {
	check := func(member string, names []string) {
		switch {
		case len(names) == 0:
		case config != nil && config.WasmModuleURL != nil:
			c.reportAt(member, "must not be given with wasm_module_url: a module runs in the data grid, and only a container can get Secrets")
		default:
			c.eachOnce(member, names, maxSecrets, secretProblem)
		}
	}
	check("secrets", secrets)
	check("pull_secrets", pullSecrets)
}

// secretProblem describes what is wrong with the short name of a Secret, or returns "".
func secretProblem(name string) string {
	if IsSecretName(name) {
		return ""
	}
	rest, prefixed := strings.CutPrefix(name, SecretPrefix)
	project, short, _ := strings.Cut(rest, ".")
	switch {
	case name == "":
		return "must not be empty"
	case prefixed && ValidProject(project) && IsSecretName(short):
		return "write " + decode.Quote(short) + ", not " + decode.Quote(name) + ": the control plane adds " + SecretPrefix + "PROJECT. with the package's own project"
	case len(name) > maxSecretLength:
		return "must be at most " + strconv.Itoa(maxSecretLength) + " characters, got " + strconv.Itoa(len(name))
	}
	return "may only hold lower case letters, digits and '-', and must not begin or end with '-', got " + decode.Quote(name)
}

// IsSecretName reports whether name can be the short name of a Secret: a DNS label.
func IsSecretName(name string) bool {
	return len(name) <= maxSecretLength && !strings.Contains(name, ".") && isDNSSubdomain(name)
}
