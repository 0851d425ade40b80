//go:build e2e && !linux

package e2e

import "os/exec"

// endWithTests does nothing, because only Linux can tie a process to its parent.
func endWithTests(*exec.Cmd) {}
