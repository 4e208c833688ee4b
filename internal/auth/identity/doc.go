// Package identity identifies callers by their credentials, and creates, rotates and verifies
// tokens.
//
// A verified caller is cached by the hash of the credential, together with the access index of the
// decision. If that index changes, the decision is made again. Unknown credentials are never
// cached. Only a credential's hash and id leave this package.
//
// The package starts no goroutines. A Guard is safe for concurrent use.
package identity
