// Package config holds the settings of a node. Each setting is declared once, as a field with tags:
//
//	// The node serves at most this many connections at once.
//	MaxConns int `yaml:"max_conns" default:"4096" must:">=1"`
//
// A new setting needs nothing else. It can then be set in a file as server.max_conns or in the
// environment as OPRC_SERVER_MAX_CONNS, and it is validated, printed and documented: `go test
// ./internal/config -update` writes the comment into deploy/config/reference.yaml. The component
// that uses a section embeds it (httpapi.Config has API, cluster.Config has Node and Raft), so
// nothing is copied. The tags are:
//
//	yaml     the key in the file
//	also     other keys that existing files use
//	default  the default value, written as in a file
//	must     the constraint: >=1 <=9, >0, raft|etcd|memory, or the name of a check (check.go)
//	unit     the unit of a number: bytes (8MiB) or percent (15%)
//	env      additional variables that set it, highest precedence first
//	flag     the flag of `oprc-pm server` that sets it, with usage as its help
//	reread   "true": takes effect when a running node rereads its settings (SIGHUP)
//	protects "true": an empty ${VAR} would turn a protection off or select another target, and is refused
//	ignored  accepted for compatibility with existing files and environments, but has no effect
//	example  the value shown in the reference file if the default is not informative
//
// A secret has the type Secret, which cannot be printed, logged or marshaled by accident. Rules
// that involve several settings are in validate.go.
//
// The sources, highest precedence first, are flags, environment variables, a file, a profile and
// the defaults. The same code parses a value from any source (value.go). Files are strict: an
// unknown key is an error, reported with its line, because a misspelled setting would otherwise be
// ignored silently. ${VAR} and ${VAR:-default} are expanded in the file's values after parsing, so
// that a variable's content can never change the file's structure.
//
// The package uses only the environment and the files that its caller passes in. It starts no
// goroutines and holds no locks. The only package of this project that it imports is model.
package config
