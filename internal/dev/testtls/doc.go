// Package testtls creates certificate authorities and certificates for tests that use TLS. They are
// valid for a day, and are not fit for any other use.
//
// It starts no goroutines and holds no locks. A CA is safe for concurrent use.
package testtls
