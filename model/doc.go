// Package model is the vocabulary of the control plane: packages, classes, functions, deployments,
// deployment units, clusters and runtime state, with their defaults, their validation and their
// JSON and YAML forms.
//
// It does no I/O and uses no clock or random numbers, so the same input gives the same document on
// every node. It imports no package of the node. All types are plain values: safe to
// copy, but not safe for concurrent writes. It starts no goroutines. Its only shared state is a
// cache of decoders per type, and working memory.
//
// JSON and YAML input share one pipeline, the careful path: bytes are read into a tree of nodes
// (internal/decode), the tree is bound to the Go types (bind.go), defaults are set
// and the rules are checked (validate_*.go). Every step but the first continues after a problem, so
// that the error lists all problems. Stored documents are trusted and parsed directly (encode.go).
//
// JSON packages, deployments and runtime states first try the single-pass fast path
// (fast*.go). It produces no messages: it leaves any invalid or unusual input to the careful path,
// and gives the same result as that path for the input it accepts. Both paths and the encoder are
// driven by the structs and their tags, so a field is declared once.
package model
