// Package decode reads the syntax of JSON and YAML, within limits, and says where a text is malformed. It knows no type
// of package model, which binds the nodes to its documents.
//
// OpenJSON and OpenYAML return a Reader of documents, each a tree of Node. Scanner is the tokenizer of the fast path for
// JSON, and ReadTree reads settings. All take text that is already valid UTF-8. The package does no I/O.
package decode
