// Package archtest holds the tests that enforce the repository's architecture: which packages may import each other,
// where each library may be used, and which calls are banned where. It also checks that the manual stays short, that
// documents name only metrics, tests and files that exist, and that each test is cited in only one place.
//
// It has no code outside its tests, imports nothing of this project, and no package imports it. The rules are data, in
// rules_test.go.
package archtest
