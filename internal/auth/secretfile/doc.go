// Package secretfile reads certificates, keys and other secrets from files that may be replaced
// while the program runs, and builds TLS settings from them. It rereads a changed file when the
// content is next needed, so a renewed certificate needs no restart.
//
// This package must not decide who receives the secrets, or handle connections.
//
// It starts no goroutines and holds no locks.
package secretfile
