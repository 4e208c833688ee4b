package storage

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// A version is stored like a package. Its system line also has the digest of its content, and its generation counts
// the versions of its package, which orders them even if one log entry has stored several. It names no project, because
// it always belongs to that of its package.

const (
	// VersionPrefix is the prefix of the versions of packages.
	VersionPrefix = "versions/"
	// PrunedVersionPrefix is the prefix of the digests of pruned versions. They are kept apart, so that no scan of a
	// package's versions grows with its age.
	PrunedVersionPrefix = "pruned_versions/"

	// ByPin maps a VersionID to the deployments that pin the version, and are not being deleted.
	ByPin Index = "index/pin/"
	// ByVersionDependency maps a package to the VersionID of each version that depends on it.
	ByVersionDependency Index = "index/dependant_version/"

	// KeptVersions is how many of a package's newest versions are kept, beside those that deployments or revisions name.
	KeptVersions = 20
	// MaxVersions bounds the kept versions of one package.
	MaxVersions = 1000

	// KindVersion names versions in exports. Watchers are not told of them.
	KindVersion Kind = "version"
)

// VersionID names a version of a package in keys.
func VersionID(pkg, version string) string { return pkg + "/" + version }

// VersionKey is the key of a version's document.
func VersionKey(pkg, version string) []byte { return []byte(VersionPrefix + VersionID(pkg, version)) }

// PrunedVersionKey is the key of a pruned version's digest.
func PrunedVersionKey(pkg, version string) []byte {
	return []byte(PrunedVersionPrefix + VersionID(pkg, version))
}

// PutVersion stores an immutable version of a package that exists, and prunes the package's old versions. It changes
// nothing if the version exists with this digest, and is rejected with conflict if it has or had another one.
type PutVersion struct {
	Package, Version string
	// Digest is the package's model.Package.ContentDigest.
	Digest string
	// Document is the user line (model.EncodePackage).
	Document []byte
	// Imported means that the version comes from an export. Nothing is pruned then, because the deployments that pin
	// older versions may not be stored yet. For the same reason, its dependencies need not exist yet.
	Imported bool
}

func (PutVersion) command() {}

// NewPutVersion creates the command that stores p under its field version.
func NewPutVersion(p model.Package) (PutVersion, error) {
	p.Disabled = nil // it belongs to the package
	document, err := model.EncodePackage(p)
	if err != nil {
		return PutVersion{}, fmt.Errorf("encode version: %w", err)
	}
	return PutVersion{Package: strings.Clone(p.Name), Version: strings.Clone(p.VersionName()), Digest: p.ContentDigest(), Document: document}, nil
}

const digestMark = `"digest":"`

// DigestMembers returns the member of a version's system line that holds its digest.
func DigestMembers(digest string) []byte { return []byte(digestMark + digest + `"`) }

// DigestOfVersion returns the digest in a version's document.
func DigestOfVersion(document []byte) string {
	_, rest, _ := bytes.Cut(document, []byte(digestMark))
	digest, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(digest)
}

// ReadVersionDigest returns the digest of a version that is kept or pruned, or "" if it never existed.
func ReadVersionDigest(r Reader, pkg, version string) (digest string, isKept bool, _ error) {
	document, err := r.Get(VersionKey(pkg, version))
	if err != nil || document != nil {
		return DigestOfVersion(document), document != nil, err
	}
	pruned, err := r.Get(PrunedVersionKey(pkg, version))
	return string(pruned), false, err
}

// DecodeVersion returns a kept version, or nil.
func DecodeVersion(r Reader, pkg, version string) (*model.Package, error) {
	document, err := r.Get(VersionKey(pkg, version))
	if err != nil || document == nil {
		return nil, err
	}
	p, err := model.ParsePackage(document)
	if err != nil {
		return nil, fmt.Errorf("read version %s of package %q: %w", version, pkg, err)
	}
	return &p, nil
}

// StoredVersion is a kept version. Document is valid until the view ends.
type StoredVersion struct {
	Name string
	Stamp
	Document []byte
}

// ListVersions returns the kept versions of a package, the newest first.
func ListVersions(r Reader, pkg string) (all []StoredVersion, _ error) {
	prefix := VersionKey(pkg, "")
	err := ScanPrefix(r, prefix, func(key, document []byte) (bool, error) {
		stamp, err := ReadStamp(document)
		all = append(all, StoredVersion{string(key[len(prefix):]), stamp, document})
		return true, err
	})
	slices.SortStableFunc(all, func(a, b StoredVersion) int { return cmp.Compare(b.Generation, a.Generation) })
	return all, err
}

// VersionUsage returns what a version adds to its project's usage while a deployment pins it. document may be nil.
func VersionUsage(document []byte) model.ProjectUsage {
	_, user, _ := SplitDocument(document)
	return model.ProjectUsage{Bytes: uint64(len(user))}
}

// PinnedVersions returns the versions of a package that deployments pin.
func PinnedVersions(r Reader, pkg string) (versions []string, _ error) {
	prefix := []byte(string(ByPin) + VersionID(pkg, ""))
	err := ScanPrefix(r, prefix, func(key, _ []byte) (bool, error) {
		version, _, _ := strings.Cut(string(key[len(prefix):]), "\x00")
		versions = append(versions, version)
		return true, nil
	})
	return slices.Compact(versions), err
}

// PinnedUsage adds up the VersionUsage of a package's pinned versions.
func PinnedUsage(r Reader, pkg string) (sum model.ProjectUsage, _ error) {
	versions, err := PinnedVersions(r, pkg)
	for i := 0; err == nil && i < len(versions); i++ {
		var document []byte
		document, err = r.Get(VersionKey(pkg, versions[i]))
		sum = sum.Plus(VersionUsage(document))
	}
	return sum, err
}

// UsesVersions reports whether the state has, or once had, a version, a constraint or a protection.
func UsesVersions(r Reader) (bool, error) {
	format, err := FormatOfContent(r)
	return format >= VersionsFormat, err
}

// HasConstraint reports whether the user line of a package has a dependency with a constraint.
func HasConstraint(document []byte) bool {
	_, rest, _ := bytes.Cut(document, []byte(`dependencies":[`))
	list, _, _ := bytes.Cut(rest, []byte("]"))
	return bytes.IndexByte(list, '@') >= 0
}

// disabledMark is EverywhereMark for a disabled package.
var disabledMark = []byte(`],"disabled":true`)

// IsDisabled reports whether a package's document, or its user line, has disabled: true.
func IsDisabled(document []byte) bool { return bytes.Contains(document, disabledMark) }
