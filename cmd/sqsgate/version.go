package main

import (
	"fmt"

	"sqsgate/internal/version"
)

// versionCommand prints the version of this build.
type versionCommand struct{}

// Run prints the version.
func (versionCommand) Run(p *process) error {
	_, err := fmt.Fprintln(p.stdout, versionLine())
	return err
}

func versionLine() string { return version.Line("sqsgate") }
