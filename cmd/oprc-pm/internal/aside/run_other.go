//go:build !linux

package aside

import (
	"os"
	"os/exec"
)

// self returns the path of the running program.
func self() string {
	path, err := os.Executable()
	if err != nil {
		return os.Args[0]
	}
	return path
}

// inBackground runs a command to completion. Only Linux reports the memory use of another process.
// On other systems only GOMEMLIMIT limits it, and it outlives a killed node until its input ends.
func inBackground(cmd *exec.Cmd, _ uint64, started func()) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	started()
	return cmd.Wait()
}
