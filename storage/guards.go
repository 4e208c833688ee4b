package storage

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// Guards are the fields package_version and protected of a deployment, or protected of a cluster. The state machine
// keeps them if a write omits them, because a read before the write would let that write undo a concurrent promotion.
// Replicas never encode a document again, so these members have a fixed place, at which they are read and replaced.
type Guards struct {
	// Version is the pin, or "". Only in a command can it be model.Latest.
	Version string
	// Protected is the value of the field, and StatesProtected is false if the document omits it.
	Protected, StatesProtected bool

	// start and end delimit the members in the document.
	start, end int
}

// DeploymentGuards reads the guards of a deployment's document, or of its user line. They follow class_key.
func DeploymentGuards(document []byte) Guards { return guardsAfter(document, `"class_key":"`) }

// ClusterGuards reads the guards of a cluster's document, or of its user line. They follow the name.
func ClusterGuards(document []byte) Guards { return guardsAfter(document, `"name":"`) }

const (
	versionMark   = `,"package_version":"`
	protectedMark = `,"protected":`
)

func guardsAfter(document []byte, member string) (g Guards) {
	_, rest, found := bytes.Cut(document[bytes.IndexByte(document, '\n')+1:], []byte(member))
	if !found {
		return g
	}
	_, rest, _ = bytes.Cut(rest, []byte(`"`)) // names and versions need no escapes
	g.start = len(document) - len(rest)
	if value, isPinned := bytes.CutPrefix(rest, []byte(versionMark)); isPinned {
		value, rest, _ = bytes.Cut(value, []byte(`"`))
		g.Version = string(value)
	}
	if rest, g.StatesProtected = bytes.CutPrefix(rest, []byte(protectedMark)); g.StatesProtected {
		g.Protected = bytes.HasPrefix(rest, []byte("true"))
		rest = bytes.TrimPrefix(rest, []byte(strconv.FormatBool(g.Protected)))
	}
	g.end = len(document) - len(rest)
	return g
}

// AreStated reports whether the document has one of the fields.
func (g Guards) AreStated() bool { return g.end > g.start }

// Into returns the document that g was read from, with the present values of g.
func (g Guards) Into(document []byte) []byte {
	var members []byte
	if g.Version != "" {
		members = append(members, versionMark+g.Version+`"`...)
	}
	if g.StatesProtected {
		members = strconv.AppendBool(append(members, protectedMark...), g.Protected)
	}
	if g.start == 0 || bytes.Equal(members, document[g.start:g.end]) {
		return document
	}
	return slices.Concat(document[:g.start], members, document[g.end:])
}

// Inherit completes the guards of a write with the stored ones, and brings them into their stored form. It agrees with
// model.Deployment.Inherit. A caller that changes the deployment's package must clear stored.Version first.
func (g Guards) Inherit(stored Guards) Guards {
	switch g.Version {
	case "":
		g.Version = stored.Version
	case model.Latest:
		g.Version = ""
	}
	if !g.StatesProtected {
		g.Protected = stored.Protected
	}
	g.StatesProtected = g.Protected
	return g
}

// ProtectedDeploymentOf returns the key of a protected deployment of the package, or "".
func ProtectedDeploymentOf(r Reader, pkg string) (found string, _ error) {
	err := ByPackage.Scan(r, pkg, "", func(key string) (bool, error) {
		document, err := r.Get(DeploymentKey(key))
		if DeploymentGuards(document).Protected {
			found = key
		}
		return found == "", err
	})
	return found, err
}
