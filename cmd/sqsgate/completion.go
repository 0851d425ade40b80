package main

import (
	"os"

	kongcompletion "github.com/jotaen/kong-completion"

	"sqsgate/config"
)

// completeForShell prints the completions of a partial command line and exits, if a shell has
// passed one in COMP_LINE. The scripts in deploy/completions do that.
func completeForShell() {
	if os.Getenv("COMP_LINE") != "" {
		kongcompletion.Register(newParser(&commandLine{}, config.NewResolver(nil)))
	}
}
