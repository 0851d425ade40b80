package format

import "fmt"

// Level identifies a set of formats. Each level includes those below it. The numbers are stored, and
// are exchanged between gateways as versions of the peer protocol.
type Level uint32

// The levels, each with the first release that supports it.
const (
	// Initial (release 0.1) has queues, leases, moves and move tasks.
	Initial Level = 1
	// Peers (release 0.2) adds operations between gateways, and journals deduplication IDs and delays.
	Peers Level = 2
	// Settings (release 0.3) adds the settings of the deployment to the catalog, and SNS subscriptions
	// that have their own consumer.
	Settings Level = 3
	// Cursors (release 0.4) adds subscriptions that are cursors, shards, moves that are written in
	// lanes, replays, and actions on single messages.
	Cursors Level = 4
	// Ranges (release 0.5) adds the ranges of offsets that a purge, a replay or a block of deliveries covers.
	Ranges Level = 5
	// Generations (release 0.6) adds the purge generations of FIFO queues to the catalog and to the stamps of their sends.
	Generations Level = 6
	// DefaultGroups (release 0.7) adds the attribute YdbDefaultGroup, and FIFO queues that only receive.
	DefaultGroups Level = 7
	// Bounds (release 0.8) adds end offsets to the page tokens of actions on messages, and makes sequence numbers unique in a queue.
	Bounds Level = 8
)

const (
	// Oldest is the lowest level at which this build can run beside other gateways. It reads the
	// data of all levels.
	Oldest = Settings
	// Latest is the highest level that this build supports.
	Latest Level = LatestNumber
	// LatestNumber is Latest as an untyped constant.
	LatestNumber = 8
)

// Permit returns a *TooLowError unless a deployment at level l may use something that needs the
// given level. what is a noun phrase for the error's text.
func (l Level) Permit(what string, needs Level) error {
	if l >= needs {
		return nil
	}
	return &TooLowError{What: what, Needs: needs, Level: l}
}

// TooLowError means that a format was not written, because some gateway may be unable to read it.
type TooLowError struct {
	What  string
	Needs Level
	Level Level // of the deployment
}

func (e *TooLowError) Error() string {
	return fmt.Sprintf("%s needs format level %d, but the deployment is at level %d until every gateway is upgraded", e.What, e.Needs, e.Level)
}

// Supported returns an *UnsupportedError if l is above [Latest].
func (l Level) Supported() error {
	if l <= Latest {
		return nil
	}
	return &UnsupportedError{Level: l}
}

// UnsupportedError means that a later release has raised the level of the data.
type UnsupportedError struct {
	Level Level
}

func (e *UnsupportedError) Error() string {
	return fmt.Sprintf("the data has format level %d, but this sqsgate supports only levels up to %d; run a newer release, or see Downgrading in docs/upgrading.md",
		e.Level, Latest)
}

// FromUpgraded converts the deprecated options named Upgraded, which report whether the level is
// [Cursors]. A nil function means [Latest].
func FromUpgraded(upgraded func() bool) func() Level {
	return func() Level {
		switch {
		case upgraded == nil:
			return Latest
		case upgraded():
			return Cursors
		default:
			return Settings
		}
	}
}
