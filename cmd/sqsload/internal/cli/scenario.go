package cli

import "sqsgate/cmd/sqsload/load"

// CanonicalScenario resolves the command-line names cycle and cycle-batch to life and life-batch.
// Reports use the latter, so that they can be merged and compared with older reports.
func CanonicalScenario(name string) load.Scenario {
	switch name {
	case "cycle":
		return load.Life
	case "cycle-batch":
		return load.LifeBatch
	}
	return load.Scenario(name)
}
