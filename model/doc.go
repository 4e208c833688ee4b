// Package model is the vocabulary of the control plane: packages, classes,
// functions, deployments, deployment units, clusters and runtime state, with
// their defaults, their validation and their JSON and YAML forms.
//
// It does no I/O, reads no clock and draws no random number, so that the same
// input gives the same document on every node. It imports nothing of this
// project. All types are plain values: safe to copy, not safe to share for
// writing between goroutines. It starts no goroutines; all it shares is a cache
// of how types are decoded, and working memory.
//
// Input goes one way for both forms, the careful path: bytes are read into a tree of nodes
// (decode_json.go, decode_yaml.go), the tree is bound to the Go types (bind.go),
// defaults are set and the rules are checked (validate_*.go). Every step but the
// first goes on after a problem, so that the answer names all of them. Stored
// documents are trusted and parsed directly (encode.go).
//
// Before that, JSON of packages, deployments and runtime states is tried by the fast
// path (scan.go, fast*.go), in one pass. It knows no messages: whatever is wrong or
// unusual is left to the careful path, and what it takes is what that would have made
// of it. Both paths and the encoder read the structs and their tags: a field is
// declared once.
package model
