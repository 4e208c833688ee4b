package model

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// The platform's CRM turns some values into Kubernetes objects. If they break the rules of
// Kubernetes, nothing runs and no error explains why. This file checks those rules; a value that
// breaks one is Unrunnable.

// replicas checks a count that must fit in an int32.
func (c *checker) replicas(member string, count *uint32) {
	if count != nil && *count > math.MaxInt32 {
		c.unrunnable(member, "must be at most %d, got %d", math.MaxInt32, *count)
	}
}

const (
	// maxCores is more than any machine has.
	maxCores = 10_000
	// leastMemory is in bytes. No process can run with less.
	leastMemory = 1 << 20
)

// cpuProblem explains why no cluster can provide an amount of CPU, given in thousandths of a core.
func cpuProblem(q Quantity, milli int64, _ bool) string {
	switch digits := amountOf(q); {
	case strings.HasSuffix(string(q), "i"):
		return fmt.Sprintf("is in units of memory, did you mean %sm, thousandths of a core? got %s", digits, q)
	case milli > maxCores*1000:
		return fmt.Sprintf("must be at most %d cores, got %s", maxCores, q)
	}
	return ""
}

// memoryProblem explains why nothing can run with an amount of memory, given in thousandths of a
// byte.
func memoryProblem(q Quantity, milli int64, isLimit bool) string {
	switch digits := amountOf(q); {
	case milli == 0:
		return ""
	case milli < 1000:
		return fmt.Sprintf("is less than a byte, since m stands for thousandths, did you mean %sMi? got %s", digits, q)
	case isLimit && milli < leastMemory*1000:
		return fmt.Sprintf("is %d bytes, in which nothing can run, did you mean %sMi? got %s", milli/1000, digits, q)
	}
	return ""
}

// amountOf is a quantity without its unit.
func amountOf(q Quantity) string { return strings.TrimRight(string(q), "numkKMGTPEi") }

// variables checks the names of environment variables. Clusters accept all printable ASCII
// characters except "=".
func (c *checker) variables(member string, variables map[string]string) {
	for name := range variables {
		if !isVariableName(name) && lineProblem(name, MaxNameLength) == "" { // textMap reports the other problems
			c.eachVariable(member, variables)
			return
		}
	}
}

// eachVariable reports all invalid names, in order.
func (c *checker) eachVariable(member string, variables map[string]string) {
	c.enter(member)
	defer c.leave()
	for _, name := range sortedKeys(variables) {
		if !isVariableName(name) && lineProblem(name, MaxNameLength) == "" {
			c.unrunnable(name, `cannot be the name of an environment variable: it may only hold printable ASCII characters and no "="`)
		}
	}
}

func isVariableName(name string) bool {
	return !strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r > '~' || r == '=' }) // the map check rejects empty names
}

// attributes checks a map that is joined into one string, NAME=VALUE,NAME=VALUE.
func (c *checker) attributes(member string, attributes map[string]string) {
	c.enter(member)
	defer c.leave()
	for _, name := range sortedKeys(attributes) {
		if strings.ContainsAny(name, ",=") {
			c.unrunnable(name, `the name must not hold "," or "=", which part attributes`)
		} else if strings.Contains(attributes[name], ",") {
			c.unrunnable(name, `must not hold ",", which parts attributes: write %%2C, got %s`, decode.Quote(attributes[name]))
		}
	}
}

// classLabel checks PACKAGE.CLASS, which labels everything that a deployment runs.
func (c *checker) classLabel(d *Deployment) {
	if d.PackageName == "" || d.ClassKey == "" {
		return
	}
	if length := len(d.PackageName) + 1 + len(d.ClassKey); length > maxLabelLength {
		c.unrunnable("class_key", "must have at most %d characters together with the package, as PACKAGE.CLASS, got %d", maxLabelLength, length)
		return
	}
	if !isAlphanumeric(d.PackageName[0]) {
		c.unrunnable("package_name", "must begin with a letter or a digit to be deployed, got %s", decode.Quote(d.PackageName))
	}
	if !isAlphanumeric(d.ClassKey[len(d.ClassKey)-1]) {
		c.unrunnable("class_key", "must end with a letter or a digit to be deployed, got %s", decode.Quote(d.ClassKey))
	}
}

// module checks the address of a WebAssembly module, which data grids load.
func (c *checker) module(address *string) {
	if address == nil {
		return
	}
	if message := lineProblem(*address, MaxLineLength); message != "" {
		c.reportAt("wasm_module_url", "%s", message)
		return
	}
	if message := ModulePathProblem(*address); message != "" {
		// The functions of a class share one path. Repeats would soon reach maxProblems, which
		// refuses the document even to a reader that replaces its paths.
		if !slices.ContainsFunc(c.list, func(p Problem) bool { return p.Message == message }) {
			c.unrunnable("wasm_module_url", "%s", message)
		}
		return
	}
	scheme, rest, _ := strings.Cut(*address, "://")
	u, err := url.Parse(*address)
	switch known := slices.Contains([]string{"http", "https", "oci", "oci+http", "file"}, scheme); {
	case !known || rest == "":
		c.unrunnable("wasm_module_url", "must begin with http://, https://, oci://, oci+http:// or file://, got %s", decode.Quote(*address))
	case strings.ContainsFunc(*address, notInURL), err != nil, scheme != "file" && u.Hostname() == "":
		c.unrunnable("wasm_module_url", "must be a URL such as https://example.org/find.wasm, got %s", decode.Quote(*address))
	}
}

// notInURL reports whether r is a character that gets into a URL only by mistake.
func notInURL(r rune) bool {
	return r <= ' ' || strings.ContainsRune(`"<>{}|\^`+"`", r) || strings.ContainsRune(decode.TypographicQuotes, r) || decode.OddSpace(r) != "" || r == utf8.RuneError
}

// image checks the reference to a container image.
func (c *checker) image(reference *string) {
	if reference == nil {
		return
	}
	if message := lineProblem(*reference, MaxLineLength); message != "" {
		c.reportAt("container_image", "%s", message)
	} else if message := ImageProblem(*reference); message != "" {
		c.unrunnable("container_image", "%s, got %s", message, decode.Quote(*reference))
	}
}
