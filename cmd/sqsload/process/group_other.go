//go:build !linux

package process

import "syscall"

// group puts the server in its own process group, so that a terminal interrupt reaches only sqsload,
// which then stops the server.
func group() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
