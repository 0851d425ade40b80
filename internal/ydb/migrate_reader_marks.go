// This file reads the marks that release 0.22 gave to the consumers of readers. Each encodes when its reader began, which
// no longer matters.

package ydb

import (
	"strconv"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

const (
	// firstTimedVersion precedes every such _version, which is a time in Unix seconds after the topic's creation. It lies in 2020.
	firstTimedVersion = 1_600_000_000
	// Such a read_from lies in this range, in seconds.
	firstTimedReadFrom, lastTimedReadFrom = 100_000_000, 699_999_998
)

func hasTimedMark(c *Ydb_Topic.Consumer) bool {
	version, _ := strconv.ParseInt(c.GetAttributes()[versionAttribute], 10, 64) // Anything but a number counts as no mark.
	readFrom := c.GetReadFrom().GetSeconds()
	return version >= firstTimedVersion || (readFrom >= firstTimedReadFrom && readFrom <= lastTimedReadFrom)
}
