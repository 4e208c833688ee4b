// Package identity identifies callers by their credentials, and creates, rotates and verifies tokens.
//
// A verified caller is cached by the hash of the credential, together with the access index, which is the log index of
// the last change to anyone's rights. If that index changes, the caller's rights are looked up again. Unknown
// credentials are never cached. Only a credential's hash and id leave this package.
//
// The package starts no goroutines. An Authenticator is safe for concurrent use.
package identity
