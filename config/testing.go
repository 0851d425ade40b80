package config

import "github.com/alecthomas/kong"

// MinInMemoryBytes is the smallest store in memory that has room for Pebble's compactions.
const MinInMemoryBytes = 64 << 20

// Testing holds the settings for a server that a test suite uses.
type Testing struct {
	InMemory      bool  `name:"in-memory" group:"testing" help:"Keep all data in memory instead of --data-dir. Nothing is durable. Implies --allow-reset."`
	InMemoryBytes Bytes `name:"in-memory-bytes" placeholder:"SIZE" group:"testing" help:"Size of the store in memory, which then acts like a full disk. The process can use twice as much. Default: half of the available memory above 128MiB, from 64MiB to 1GiB."`
	AllowReset    bool  `name:"allow-reset" group:"testing" help:"Enable POST /api/reset, which deletes all queues and topics of the embedded server."`
}

func (t Testing) validate(embedded bool) error {
	switch {
	case t.InMemory && !embedded:
		return invalid("in-memory", "", "cannot be combined with --ydb")
	case t.AllowReset && !embedded:
		return invalid("allow-reset", "", "cannot be combined with --ydb")
	case t.InMemory && t.InMemoryBytes != 0 && t.InMemoryBytes < MinInMemoryBytes:
		return invalid("in-memory-bytes", t.InMemoryBytes.String(), "want at least %s, or 0 for the default", Bytes(MinInMemoryBytes))
	}
	return nil
}

// Validate is a hook of the command line parser, which alone knows whether a default value was also given.
func (c Config) Validate(parsed *kong.Context) error {
	for _, p := range parsed.Path {
		if c.InMemory && p.Flag != nil && p.Flag.Name == "data-dir" {
			return invalid("data-dir", c.DataDir, "cannot be combined with --in-memory")
		}
	}
	return nil
}
