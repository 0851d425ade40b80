package process

import "syscall"

// group puts the server in its own process group, so that a terminal interrupt reaches only sqsload,
// which then stops the server. If sqsload is killed, the server stops too.
func group() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
