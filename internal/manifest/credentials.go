package manifest

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

var (
	wordStart = regexp.MustCompile(`([a-z])([A-Z])`)
	nonLetter = regexp.MustCompile(`[^A-Z]+`)
	// credentialWords matches up to the last credential in a key, and captures the words after it.
	credentialWords = regexp.MustCompile(`^.*(?:PASSWORD|PASSWD|PASSPHRASE|\b(?:SECRET|TOKEN|CREDENTIALS?|` +
		`(?:API|PRIVATE|SECRET|ACCESS|SIGNING|ENCRYPTION) ?KEY))\b(.*)`)
	// aboutWords, after a credential, make the key a setting about it: TOKEN_URL.
	aboutWords = regexp.MustCompile(`\b(?:FILE|PATH|DIR|URL|URI|ENDPOINT|HOST|PORT|NAME|ID|ARN|REF|HEADER|PREFIX|TYPE|MODE|PROVIDER|` +
		`ISSUER|AUDIENCE|SCOPES?|ALGORITHM|POLICY|TTL|TIMEOUT|LIFETIME|EXPIR[A-Z]+|SECONDS|MINUTES|DAYS|MIN|MAX|LIMIT|BUDGET|COUNT|LENGTH|SIZE)\b`)
	// harmlessValue matches no value, a switch, a path, and a reference to another variable.
	harmlessValue = regexp.MustCompile(`^(?:|(?i:true|false)|/[\w.-]+/[\w./-]+|\$\(\w+\))$`)
)

// CredentialKeys returns the keys of config that seem to hold a credential, sorted. It leaves out
// functions with a module, which can't have secrets.
func (s *Set) CredentialKeys() []string {
	keys := map[string]bool{}
	look := func(functions []model.FunctionDeploymentSpec) {
		for _, f := range functions {
			if f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil {
				continue
			}
			for key, value := range f.Config {
				if isCredential(key, value) {
					keys[key] = true
				}
			}
		}
	}
	defined := map[string][]model.FunctionDeploymentSpec{}
	for _, p := range s.Packages {
		for i := range p.Functions {
			defined[p.Name] = append(defined[p.Name], p.Functions[i].Spec())
		}
		look(defined[p.Name])
	}
	for _, d := range s.Deployments {
		look(d.Functions)
		for _, override := range d.EnvOverrides {
			functions := d.Functions
			if len(functions) == 0 {
				functions = sampleFor(&override, defined[d.PackageName])
			}
			if len(functions) == 0 { // the package is not in the set: assume containers
				functions = []model.FunctionDeploymentSpec{{}}
				for _, f := range override.Functions {
					functions = append(functions, model.FunctionDeploymentSpec{FunctionKey: f.FunctionKey})
				}
			}
			look(override.Apply(functions))
		}
	}
	return slices.Sorted(maps.Keys(keys))
}

// sampleFor returns the functions of a package without the containers that an override does not
// name, except the first. The override adds the same keys to each of those, and there may be thousands.
func sampleFor(o *model.EnvOverride, functions []model.FunctionDeploymentSpec) (sample []model.FunctionDeploymentSpec) {
	first := true
	for i := range functions {
		f := &functions[i]
		named := slices.ContainsFunc(o.Functions, func(own model.FunctionOverride) bool { return own.FunctionKey == f.FunctionKey })
		switch {
		case named, f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil:
			sample = append(sample, *f)
		case first:
			sample, first = append(sample, *f), false
		}
	}
	return sample
}

// isCredential reports whether a variable looks like a credential, such as DB_PASSWORD or apiKey.
func isCredential(key, value string) bool {
	words := nonLetter.ReplaceAllString(strings.ToUpper(wordStart.ReplaceAllString(key, "$1 $2")), " ")
	found := credentialWords.FindStringSubmatch(words)
	return found != nil && !aboutWords.MatchString(found[1]) && !harmlessValue.MatchString(value)
}
