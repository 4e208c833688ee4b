// Package archtest holds the tests that keep the tree in shape: who may import
// whom, which library may be used in which room, and which calls are banned
// where. It also checks that the manual stays short, and that documents name
// only metrics, tests and files that exist, and each test in one place.
//
// It has no code outside its tests, imports nothing of this project and is
// imported by nobody. The rules are data, in rules_test.go.
package archtest
