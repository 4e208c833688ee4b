package storage

import (
	"github.com/oprc/oprc-pm/model"
)

// ScriptPrefix is the prefix of the scripts of classes. They are never announced to watchers.
const ScriptPrefix = "scripts/"

// PutScript stores the source of a class and its build output, or removes both if Document is
// empty. The script belongs to the project of its package, even if the package is created later.
type PutScript struct {
	Package, Class string
	// Document is the user line (model.EncodeScript).
	Document []byte
}

func (PutScript) command() {}

// ScriptKey is the key of a class's script.
func ScriptKey(pkg, class string) []byte { return []byte(ScriptPrefix + pkg + "/" + class) }

// ListScripts returns the scripts of a package or, for "", all.
func ListScripts(r Reader, pkg string) ([]model.Script, error) {
	prefix := ScriptPrefix
	if pkg != "" {
		prefix += pkg + "/"
	}
	return listRecords(r, prefix, model.ParseScript)
}
