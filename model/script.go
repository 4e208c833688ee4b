package model

import (
	"time"
)

// Script is the source code of a class and its builds.
type Script struct {
	Meta
	PackageName string `json:"package_name"`
	ClassKey    string `json:"class_key"`
	Language    string `json:"language"`
	Source      string `json:"source"`
	// Builds are the most recent builds, newest first.
	Builds []ScriptBuild `json:"builds"`
}

// ScriptBuild is a module built from a script. Module is the SHA-256 of its bytes, in hexadecimal.
type ScriptBuild struct {
	Module  string    `json:"module"`
	Size    int64     `json:"size"`
	BuiltAt time.Time `json:"built_at"`
}

// MaxScriptBuilds is how many builds of a script are remembered.
const MaxScriptBuilds = 20

// EncodeScript is EncodePackage for a script.
func EncodeScript(s Script) ([]byte, error) {
	s.Meta = Meta{}
	return encodeMembers("script", &s)
}

// ParseScript decodes a stored script.
func ParseScript(doc []byte) (Script, error) {
	return parseStored[Script]("script", doc, nil)
}
