package bench

import "syscall"

// childAttributes shields the child from ^C, because the parent decides when it stops. The child is
// killed if the parent is killed.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
