package config

import (
	"math"
	"strconv"
)

// MinDeduplicationBytes is the lowest value of Limits.DeduplicationBytes.
const MinDeduplicationBytes = 16 << 20

// Limits bound the resources that clients can use in the process and in the database. Zero is
// unlimited where the help says so.
type Limits struct {
	Queues             int `name:"queues" default:"20000" help:"Maximum number of queues. 0 is unlimited."`
	PartitionsPerQueue int `name:"partitions-per-queue" default:"100" help:"Maximum value of the attributes YdbMinActivePartitions and YdbMaxActivePartitions (at least 10). 0 is unlimited."`
	Partitions         int `name:"partitions" default:"40000" help:"Maximum sum of YdbMinActivePartitions over all queues. 0 is unlimited."`
	NameDepth          int `name:"name-depth" default:"8" help:"Maximum number of slash-separated segments in a new queue's name. 0 is unlimited."`
	DelayedMessages    int `name:"delayed-messages" default:"5000000" help:"Maximum number of messages that are deferred because they are delayed, wait in a FIFO group or belong to a noisy group, at about 32 bytes each (at least 200000)."`

	DeduplicationBytes Bytes `name:"deduplication-bytes" placeholder:"SIZE" help:"Memory for the deduplication IDs of all FIFO queues (at least 16MiB). Each 1,000 messages/s need 19MiB. Default: 2GiB, or half of the available memory above 256MiB if that is lower."`
	DeliveryBytes      Bytes `name:"delivery-bytes" default:"256MiB" help:"Maximum memory for all deliveries to SNS subscriptions (at least 32MiB). A change needs a restart."`

	Connections           int   `name:"connections" placeholder:"N" help:"Maximum number of SQS client connections. Default: 10000, or half the open file limit if that is lower."`
	ConnectionsPerAddress int   `name:"connections-per-address" placeholder:"N" help:"Maximum number of connections from one address (IPv6: one /64). Default: half of --limits-connections."`
	HeaderBytes           Bytes `name:"header-bytes" default:"64KiB" help:"Maximum size of the request line and headers (8KiB to 1MiB)."`

	Requests      int   `name:"requests" default:"20000" help:"Maximum number of requests in flight, including long polls."`
	RequestBytes  Bytes `name:"request-bytes" default:"256MiB" help:"Maximum memory for the bodies of requests in flight (at least 64MiB)."`
	ResponseBytes Bytes `name:"response-bytes" default:"256MiB" help:"Maximum memory for responses over 64KiB that are being written (at least 128MiB); half as much again is used to read their messages. Above 75%, receives fail with ServiceUnavailable, and the gateway is not ready."`
}

// TopicLimits bound the resources that clients of the embedded server's Topic API can use. They do
// not apply to the in-process gateway.
type TopicLimits struct {
	Connections           int   `name:"connections" placeholder:"N" help:"Maximum number of Topic API connections. Default: 1000, or an eighth of the open file limit if that is lower."`
	ConnectionsPerAddress int   `name:"connections-per-address" placeholder:"N" help:"Maximum number of connections from one address (IPv6: one /64). Default: half of --topicd-limits-connections."`
	StreamsPerConnection  int   `name:"streams-per-connection" default:"10000" help:"Maximum number of concurrent calls and sessions per connection."`
	Sessions              int   `name:"sessions" default:"20000" help:"Maximum total number of read and write sessions."`
	Paths                 int   `name:"paths" default:"100000" help:"Maximum number of topics and directories."`
	Partitions            int   `name:"partitions" default:"100000" help:"Maximum total number of partitions, including split ones."`
	RequestBytes          Bytes `name:"request-bytes" default:"512MiB" help:"Maximum memory for partly received requests and pending writes (at least 256MiB); one connection may use half."`
}

func (l TopicLimits) validate() error {
	for _, limit := range []struct {
		key   string
		value int
	}{
		{"topicd-limits-connections", l.Connections},
		{"topicd-limits-connections-per-address", l.ConnectionsPerAddress},
		{"topicd-limits-streams-per-connection", l.StreamsPerConnection},
		{"topicd-limits-sessions", l.Sessions},
		{"topicd-limits-paths", l.Paths},
		{"topicd-limits-partitions", l.Partitions},
	} {
		if limit.value < 0 || limit.value > math.MaxInt32 {
			return invalid(limit.key, strconv.Itoa(limit.value), "want at least 1, or 0 for the default")
		}
	}
	if l.RequestBytes != 0 && l.RequestBytes < 256<<20 {
		return invalid("topicd-limits-request-bytes", l.RequestBytes.String(), "want at least 256MiB")
	}
	return nil
}

func (l Limits) validate() error {
	for _, limit := range []struct {
		key        string
		value, min int
	}{
		{"limits-queues", l.Queues, 0},
		{"limits-partitions", l.Partitions, 0},
		{"limits-name-depth", l.NameDepth, 0},
		{"limits-delayed-messages", l.DelayedMessages, 200_000},
		{"limits-requests", l.Requests, 1},
		{"limits-connections", l.Connections, 0},
		{"limits-connections-per-address", l.ConnectionsPerAddress, 0},
	} {
		if limit.value < limit.min {
			return invalid(limit.key, strconv.Itoa(limit.value), "want at least %d", limit.min)
		}
	}
	// A queue without these attributes may grow to 10.
	if n := l.PartitionsPerQueue; n != 0 && n < 10 {
		return invalid("limits-partitions-per-queue", strconv.Itoa(n), "want at least 10, the default maximum of a queue, or 0 for no limit")
	}
	if l.DeduplicationBytes != 0 && l.DeduplicationBytes < MinDeduplicationBytes {
		return invalid("limits-deduplication-bytes", l.DeduplicationBytes.String(), "want at least 16MiB, or 0 for the default")
	}
	if l.DeliveryBytes != 0 && l.DeliveryBytes < 32<<20 {
		return invalid("limits-delivery-bytes", l.DeliveryBytes.String(), "want at least 32MiB")
	}
	if l.RequestBytes < 64<<20 {
		return invalid("limits-request-bytes", l.RequestBytes.String(), "want at least 64MiB")
	}
	if l.ResponseBytes < 128<<20 {
		return invalid("limits-response-bytes", l.ResponseBytes.String(), "want at least 128MiB")
	}
	if n := l.HeaderBytes; n < 8<<10 || n > 1<<20 {
		return invalid("limits-header-bytes", n.String(), "want 8KiB to 1MiB")
	}
	return nil
}
