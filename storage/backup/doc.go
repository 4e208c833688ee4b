// Package backup implements the backup file: all pairs of a state, with checksums. A backup from
// any driver can be restored into any driver.
//
//	"OPRCBKUP" version(1) header length(4) header(JSON) pairs(zstd) sha256(32)
//
// The compressed part holds, for each pair in key order, the length of the key, the key, the length
// of the value and the value, and a zero at the end; lengths are unsigned varints. The checksum
// covers every byte before it.
//
// Nothing here holds a state in memory, starts a goroutine of its own (the compressor's goroutines
// exit with it) or does I/O besides the given reader and writer.
package backup
