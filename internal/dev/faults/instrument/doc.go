// Package instrument builds the shipped program, and adds test-only features at compile time:
// failpoints where the source has a gofail comment, a wall clock that can be shifted and, on
// request, a planted fault. The sources are not modified, so this costs the shipped program
// nothing.
package instrument
