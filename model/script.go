package model

import (
	"fmt"
	"time"

	"github.com/go-json-experiment/json"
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
	line, err := encodeMembers(&s)
	if err != nil {
		return nil, fmt.Errorf("encode script: %w", err)
	}
	return line, nil
}

// ParseScript decodes a stored script.
func ParseScript(doc []byte) (Script, error) {
	var s Script
	if err := json.Unmarshal(doc, &s); err != nil {
		return Script{}, fmt.Errorf("parse stored script: %w", err)
	}
	return s, nil
}
