package cli

import "sqsgate/cmd/sqsload/load"

// CanonicalScenario converts the name of a scenario on the command line to the name that JSON reports store.
func CanonicalScenario(name string) load.Scenario {
	switch name {
	case "cycle":
		return load.Cycle
	case "cycle-batch":
		return load.CycleBatch
	}
	return load.Scenario(name)
}
