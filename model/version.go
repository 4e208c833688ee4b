package model

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// A package is a mutable document, called the latest. A version is an immutable snapshot of it, and a deployment that
// names one in package_version is pinned. A deployment without a pin follows the latest.

// Latest is the value of package_version that removes a pin. It is never stored, and no version has this name.
const Latest = "latest"

// MaxVersionLength bounds the name of a version, in bytes.
const MaxVersionLength = 128

// VersionProblem describes what is wrong with the name of a version, or returns "". The rule keeps names free of
// characters that a key, a URL or JSON would have to escape.
func VersionProblem(name string) string {
	switch {
	case name == "":
		return "must not be empty"
	case name == Latest:
		return "must not be " + Latest + ", which means the package without a pin"
	case len(name) > MaxVersionLength:
		return "must be at most " + strconv.Itoa(MaxVersionLength) + " characters, got " + strconv.Itoa(len(name))
	}
	for i := range len(name) {
		isSeparator := i > 0 && slices.Contains([]byte("._-+"), name[i])
		if !isAlphanumeric(name[i]) && !isSeparator {
			return "must be one exact version, of letters and digits with '.', '_', '-' or '+' after the first, got " + decode.Quote(name)
		}
	}
	return ""
}

// VersionName returns the package's field version, or "".
func (p *Package) VersionName() string {
	if p.Version == nil {
		return ""
	}
	return *p.Version
}

// IsDisabled reports whether nothing new of the package may run.
func (p *Package) IsDisabled() bool { return p.Disabled != nil && *p.Disabled }

// WithStoredSwitches returns the package without disabled: false, which is never stored.
func (p Package) WithStoredSwitches() Package {
	p.Disabled = inheritedSwitch(p.Disabled, nil)
	return p
}

// ContentDigest identifies the classes, functions and dependencies of a package. Their order does not count, because
// the platform's Python SDK varies it. Digests are stored, so the result for a given package must never change.
func (p *Package) ContentDigest() string {
	classes := slices.SortedFunc(slices.Values(p.Classes), func(a, b Class) int { return cmp.Compare(a.Key, b.Key) })
	for i := range classes {
		classes[i] = classes[i].withSortedBindings()
	}
	functions := slices.SortedFunc(slices.Values(p.Functions), func(a, b Function) int { return cmp.Compare(a.Key, b.Key) })
	return digestOf(classes, functions, sortedUnique(p.Dependencies))
}

// DigestFor identifies what a deployment takes from the package: its class and, unless it lists its own, its functions.
func (p *Package) DigestFor(d *Deployment) string {
	class, _ := d.ClassIn(p)
	functions := d.Functions
	if len(functions) == 0 {
		functions = slices.SortedFunc(slices.Values(p.FunctionsOf(d.ClassKey)), func(a, b FunctionDeploymentSpec) int { return cmp.Compare(a.FunctionKey, b.FunctionKey) })
	}
	return digestOf(class.Planned().withSortedBindings(), functions)
}

func (c Class) withSortedBindings() Class {
	c.FunctionBindings = slices.SortedFunc(slices.Values(c.FunctionBindings), func(a, b FunctionBinding) int { return cmp.Compare(a.Name, b.Name) })
	return c
}

func digestOf(parts ...any) string {
	text, _ := encodeObject("content", parts) // validation has refused all that can't be encoded
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// Pin returns the version whose class and functions the deployment uses, or "". It is "" during a rollback to a
// revision that had no pin, although package_version stays set then.
func (d *Deployment) Pin() string {
	if d.PackageVersion == Latest || d.PinnedClass() != nil {
		return ""
	}
	return d.PackageVersion
}

// HasOwnFunctions reports whether the deployment lists functions, and no rollback has put them there.
func (d *Deployment) HasOwnFunctions() bool { return len(d.Functions) > 0 && d.PinnedClass() == nil }

// EndRollback removes what a rollback has added to the document. Other fields that it has restored stay.
func (d *Deployment) EndRollback() {
	if d.PinnedClass() != nil {
		d.Functions = []FunctionDeploymentSpec{}
	}
	d.MarkReturn(0)
}

// IsProtected reports whether the deployment may run in protected clusters, and needs the role releaser to change.
func (d *Deployment) IsProtected() bool { return d.Protected != nil && *d.Protected }

// IsProtected reports whether only protected deployments are placed in the cluster.
func (c *Cluster) IsProtected() bool { return c.Protected != nil && *c.Protected }

// Inherit gives the document the pin and the protection that the state machine would store for it: an omitted one is
// that of stored, and latest and false remove them. stored is the zero value for a new deployment.
func (d *Deployment) Inherit(stored *Deployment) {
	if d.PackageVersion == "" && d.PackageName == stored.PackageName {
		d.PackageVersion = stored.PackageVersion
	}
	if d.PackageVersion == Latest {
		d.PackageVersion = ""
	}
	d.Protected = inheritedSwitch(d.Protected, stored.Protected)
}

// InheritProtection is Deployment.Inherit for a cluster that exists.
func (c *Cluster) InheritProtection(stored *Cluster) {
	c.Protected = inheritedSwitch(c.Protected, stored.Protected)
}

// inheritedSwitch returns the stored form of a field that a write may omit. That form is nil for false.
func inheritedSwitch(written, stored *bool) *bool {
	if value := cmp.Or(written, stored); value != nil && *value {
		return value
	}
	return nil
}

func (c *checker) pin(d *Deployment) {
	if d.PackageVersion == "" || d.PackageVersion == Latest {
		return
	}
	if message := VersionProblem(d.PackageVersion); message != "" {
		c.reportAt("package_version", "%s", message)
	}
}

// VersionLabel names a version of a package in messages and responses, as in thumbs@1.4.0.
func (p *Package) VersionLabel() string { return p.Name + "@" + p.VersionName() }

// DecodeVersion is DecodePackage for a stored version. It accepts values that no cluster can run, because a version
// can't be corrected.
func DecodeVersion(data []byte, f Format) (Package, []string, error) {
	var p Package
	unknown, err := decodeDocument(data, f, &p, func() problems {
		var c checker
		c.version(&p)
		return c.problems
	})
	if Unrunnable(err) != nil {
		err = nil
	}
	return p, unknown, err
}

func (c *checker) version(p *Package) {
	p.SetDefaults()
	c.pkg(p)
	if message := VersionProblem(p.VersionName()); message != "" {
		c.reportAt("version", "%s", message)
	}
}
