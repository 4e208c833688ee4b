package manifest

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

var (
	wordStart = regexp.MustCompile(`([a-z])([A-Z])`)
	nonLetter = regexp.MustCompile(`[^A-Z]+`)
	// credentialWords matches a config key that contains a word such as PASSWORD or TOKEN, and captures the words after
	// the last such word.
	credentialWords = regexp.MustCompile(`^.*(?:PASSWORD|PASSWD|PASSPHRASE|\b(?:SECRET|TOKEN|CREDENTIALS?|` +
		`(?:API|PRIVATE|SECRET|ACCESS|SIGNING|ENCRYPTION) ?KEY))\b(.*)`)
	// aboutWords matches words that turn a credential's name into a harmless setting about it, such as URL in
	// TOKEN_URL.
	aboutWords = regexp.MustCompile(`\b(?:FILE|PATH|DIR|URL|URI|ENDPOINT|HOST|PORT|NAME|ID|ARN|REF|HEADER|PREFIX|TYPE|MODE|PROVIDER|` +
		`ISSUER|AUDIENCE|SCOPES?|ALGORITHM|POLICY|TTL|TIMEOUT|LIFETIME|EXPIR[A-Z]+|SECONDS|MINUTES|DAYS|MIN|MAX|LIMIT|BUDGET|COUNT|LENGTH|SIZE)\b`)
	// harmlessValue matches values that can't be credentials: an empty string, a boolean, a path, or a reference to
	// another variable.
	harmlessValue = regexp.MustCompile(`^(?:|(?i:true|false)|/[\w.-]+/[\w./-]+|\$\(\w+\))$`)
)

// SuspectedCredential is a value in a function's config that looks like a credential.
type SuspectedCredential struct {
	// Path is KIND/NAME of the document, and Key the name of the variable.
	Path, Key string
	// IsStored means that the version of the document that is already stored has the same value.
	IsStored bool
}

// Problem returns a warning about the credential, which does not reveal its value.
func (p SuspectedCredential) Problem() model.Problem {
	return model.Problem{Path: p.Path, Message: "config seems to hold a credential (" + p.Key + "), which every viewer and backup can read. " +
		"Put it into a Kubernetes Secret, and name that under secrets: (see docs/secrets.md)"}
}

// variable is one entry of a function's config.
type variable struct{ key, value string }

// SuspectedCredentials returns the config values in the set that look like credentials. It skips WebAssembly functions,
// which can't use Kubernetes Secrets. A stored document that can't be read counts as missing; if c is nil, all stored
// documents do.
func (s *Set) SuspectedCredentials(ctx context.Context, c Stored) (found []SuspectedCredential) {
	described := map[string]packageConfig{}
	stored := storedConfigs{c, map[string]packageConfig{}}
	for i := range s.Packages {
		p := &s.Packages[i]
		described[p.Name] = configOf(p)
		if own := described[p.Name].credentials; len(own) > 0 {
			found = appendPasswords(found, "package/"+p.Name, own, stored.of(ctx, p.Name).credentials)
		}
	}
	for i := range s.Deployments {
		d := &s.Deployments[i]
		if len(d.Functions)+len(d.EnvOverrides) == 0 {
			continue
		}
		pkg, isDescribed := described[d.PackageName]
		if !isDescribed && len(credentialsOf(d, nil)) > 0 {
			pkg = stored.of(ctx, d.PackageName)
		}
		own := credentialsOf(d, pkg.functions)
		maps.DeleteFunc(own, func(v variable, _ bool) bool { return pkg.credentials[v] }) // the package has that mistake
		if len(own) == 0 {
			continue
		}
		var before model.Deployment
		if c != nil {
			before, _ = c.GetDeployment(ctx, d.Key)
		}
		found = appendPasswords(found, "deployment/"+d.Key, own, credentialsOf(&before, nil))
	}
	return found
}

func appendPasswords(found []SuspectedCredential, path string, own, stored map[variable]bool) []SuspectedCredential {
	isStored := map[string]bool{}
	for v := range own {
		others, isSeen := isStored[v.key]
		isStored[v.key] = stored[v] && (others || !isSeen)
	}
	for _, key := range slices.Sorted(maps.Keys(isStored)) {
		found = append(found, SuspectedCredential{path, key, isStored[key]})
	}
	return found
}

// packageConfig has the functions of a package, and the credentials in them.
type packageConfig struct {
	functions   []model.FunctionDeploymentSpec
	credentials map[variable]bool
}

func configOf(p *model.Package) packageConfig {
	c := packageConfig{credentials: map[variable]bool{}}
	for i := range p.Functions {
		c.functions = append(c.functions, p.Functions[i].Spec())
	}
	addCredentials(c.credentials, c.functions)
	return c
}

// storedConfigs reads each stored package once.
type storedConfigs struct {
	c    Stored
	read map[string]packageConfig
}

func (s storedConfigs) of(ctx context.Context, name string) packageConfig {
	if _, isRead := s.read[name]; !isRead && s.c != nil {
		p, _ := s.c.GetPackage(ctx, name)
		s.read[name] = configOf(&p)
	}
	return s.read[name]
}

// credentialsOf returns the credentials that a deployment gives its functions. defined holds the functions of the
// deployment's package. If defined is empty, all functions are assumed to be containers.
func credentialsOf(d *model.Deployment, defined []model.FunctionDeploymentSpec) map[variable]bool {
	found := map[variable]bool{}
	addCredentials(found, d.Functions)
	for _, override := range d.EnvOverrides {
		functions := d.Functions
		if len(functions) == 0 {
			functions = sampleFor(&override, defined)
		}
		if len(functions) == 0 {
			functions = []model.FunctionDeploymentSpec{{}}
			for _, f := range override.Functions {
				functions = append(functions, model.FunctionDeploymentSpec{FunctionKey: f.FunctionKey})
			}
		}
		addCredentials(found, override.Apply(functions))
	}
	return found
}

func addCredentials(found map[variable]bool, functions []model.FunctionDeploymentSpec) {
	for _, f := range functions {
		if f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil {
			continue
		}
		for key, value := range f.Config {
			if isCredential(key, value) {
				found[variable{key, value}] = true
			}
		}
	}
}

// sampleFor returns those functions of a package on which an override must be checked for credentials: the functions
// that the override names, the WebAssembly functions, and the first of the remaining container functions. One of the
// remaining functions is enough, because the override adds the same keys to all of them, and there may be thousands.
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
	if !hasCredentialStem(key) {
		return false
	}
	words := nonLetter.ReplaceAllString(strings.ToUpper(wordStart.ReplaceAllString(key, "$1 $2")), " ")
	found := credentialWords.FindStringSubmatch(words)
	return found != nil && !aboutWords.MatchString(found[1]) && !harmlessValue.MatchString(value)
}

// credentialStems holds a substring of each word that credentialWords matches.
var credentialStems = []string{"PASS", "SECRET", "TOKEN", "CREDENTIAL", "KEY"}

// hasCredentialStem is a quick pre-check that lets most keys skip the regular expressions, which would take longer than
// everything else in storing a document.
func hasCredentialStem(key string) bool {
	for i := range len(key) {
		for _, stem := range credentialStems {
			if key[i]&^0x20 == stem[0] && len(key)-i >= len(stem) && strings.EqualFold(key[i:i+len(stem)], stem) {
				return true
			}
		}
	}
	return false
}
