package manifest

import _ "embed"

// Schema is the JSON Schema of users' files, with the description of each field. make generate writes it.
//
//go:embed schema.json
var Schema []byte
