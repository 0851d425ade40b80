package topicd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"google.golang.org/protobuf/encoding/protowire"
)

// Profile names a kind of YDB cluster. The server rejects, ignores and omits the same things as such a cluster.
type Profile string

// The profiles. Partition key ranges and OVERLOADED for inactive partitions exist since 24.4, so every profile
// has them. In every profile, only DescribeTopic reports the parents and children of a partition. SKIPPED.md
// compares them, and lists the facts that no release tag confirms.
const (
	// ProfileNewest imitates the branch stable-26-1 of March 2026, which had no tag yet, without limits set by an administrator.
	// DescribeConsumer marks every partition as active, and the first description after a split is incomplete. A
	// session's commits on a child wait until it has read and committed the parent, if it holds that.
	// A rejected login gives no reason.
	ProfileNewest Profile = "26.1"
	// ProfileMain imitates YDB's main branch. When a limit, a quota or a concurrent change fails a topic call, the
	// error text is only the name of a status. Descriptions are complete after a split. The first commit on a child
	// also commits the ancestors whose readers reached their ends without receiving a message. Raising the
	// minimum partition count splits partitions. A rejected login gives no reason.
	ProfileMain Profile = "main"
	// Profile253 imitates the tag 25.3.1.26. It is ProfileNewest, but silently ignores availability_period,
	// message_deduplication_id and partition_max_in_flight_bytes, and does not describe consumer types. CommitOffset rejects
	// a removed offset. It says why a login was rejected.
	Profile253 Profile = "25.3"
	// Profile251 imitates the tag 25.1.4.17. It is Profile253, but splits each key range in the middle.
	Profile251 Profile = "25.1"
	// Profile244 imitates the tag 24.4.4.12. It is Profile251, but a commit neither checks nor changes the relatives of its
	// partition, max_committed_time_lag is 0, and only writers with a producer ID cause splits.
	Profile244 Profile = "24.4"
	// ProfileCloud is 25.3 with availability periods, and with the allowed write speeds and retention settings of a
	// public cloud. It limits reads to twice the write speed.
	ProfileCloud Profile = "cloud"
	// ProfileServerless is ProfileCloud with the default quotas of a serverless database: 100 partitions, and
	// 30 schema operations a minute and 1,000 a day.
	ProfileServerless Profile = "serverless"
	// ProfileStrict rejects everything that another profile rejects, except for the serverless quotas. It also
	// rejects important consumers and the creation of an existing topic, and has the error texts and commits of
	// ProfileMain and the descriptions of ProfileNewest.
	ProfileStrict Profile = "strict"
)

// Profiles returns the names of all profiles, sorted.
func Profiles() []Profile {
	return slices.Sorted(maps.Keys(profiles()))
}

// rules are the behaviours that a profile selects.
type rules struct {
	// cluster selects what all versions of YDB do and a server without a profile does not. Descriptions lack some
	// facts (describe.go), reads return whole blobs (read_cluster.go), and CommitOffset ends the sessions that it
	// affects.
	cluster bool
	// stableDescriptions selects the describe calls of stable releases, which YDB's main branch has rewritten.
	stableDescriptions   bool
	syncedDescriptions   bool // every description synchronizes the scheme cache, so none is stale
	splitHides           bool // the first description after a split is incomplete
	minimumSplits        bool // raising the minimum partition count splits partitions at once
	middleSplits         bool // a split halves the key range, whatever the producers' load
	unnamedSplits        bool // writers without a producer ID can split a partition by themselves
	zeroMaximumIsMinimum bool // in AlterTopic; otherwise a cluster rejects it
	fixedChangefeeds     bool // AlterTopic cannot change the write speed or the storage limit of a changefeed
	createsOnce          bool // CreateTopic fails if the topic exists
	pastCommitsRejected  bool // CommitOffset rejects a removed offset; otherwise it commits the partition's start
	idleSessionsExpire   bool // a session ends as soon as its offset is set from outside, and not at its next read or commit
	childCommits         childCommits
	relatives            relativeCommits

	// dedupIDsPerSecond is how many messages with a deduplication ID a partition accepts per second, and in a burst.
	// Source: WriteMessageDeduplicationIdPerSecond in ydb/core/protos/pqconfig.proto.
	dedupIDsPerSecond int64

	writeSpeeds []int64          // allowed bytes per second, ascending; nil = any
	retentions  []retentionLimit // a topic must fit one of them; nil = any

	noImportant      bool // important consumers are rejected
	noAvailability   bool // availability_period is ignored
	noContentID      bool // message_deduplication_id is only metadata
	noConsumerTypes  bool // consumers are described without their type
	noCommittedLag   bool // max_committed_time_lag is always 0
	noInflightLimit  bool // partition_max_in_flight_bytes is ignored
	noReasons        bool // rejections by the scheme tablet give only the name of its status
	noLoginReasons   bool // a rejected login has no text
	serverless       bool // few partitions and schema operations
	readQuotaOfWrite bool // each consumer of a partition reads at twice the write speed; those without one count as one
}

// retentionLimit is one entry of YDB's ValidRetentionLimits. Both the period and the storage limit must fit.
type retentionLimit struct {
	period       time.Duration // at most
	minMB, maxMB int64         // storage limit, MiB
}

func profiles() map[Profile]rules {
	// Source: ydb/core/persqueue/public/schema/validation.cpp, ValidWriteSpeedLimitsKbPerSec and
	// ValidRetentionLimits. The values come from the cluster in YDB's own data streams tests, and match the
	// documentation of the public cloud.
	speeds := []int64{128 << 10, 512 << 10, 1 << 20}
	retentions := []retentionLimit{
		{period: 24 * time.Hour},
		{period: 7 * 24 * time.Hour, minMB: 50 << 10, maxMB: 1 << 20},
	}

	// A larger minimum splits partitions since YDB's pull request 44306, which is in 26.3.
	main := rules{cluster: true, minimumSplits: true, childCommits: childCommitsSkipping, relatives: relativesReset, noReasons: true}
	main.unnamedSplits = true
	main.zeroMaximumIsMinimum = true // alter_topic.cpp
	main.noLoginReasons = true
	main.idleSessionsExpire = true
	main.dedupIDsPerSecond = 500 // the lower of the two values in YDB's documentation

	// YDB's pull request 49481 ends the incomplete descriptions in 26.3.
	v261 := rules{
		cluster: true, stableDescriptions: true, syncedDescriptions: true, splitHides: true, fixedChangefeeds: true,
		childCommits: childCommitsHeld, relatives: relativesReset, unnamedSplits: true, dedupIDsPerSecond: 1000,
	}
	v261.noLoginReasons = true // hide_authentication_failure_reasons, since YDB's pull request 38049

	v253 := v261
	v253.noAvailability = true // YDB's changelog lists them under 25.4
	v253.noContentID = true
	v253.noConsumerTypes = true
	v253.noLoginReasons = false
	v253.noInflightLimit = true
	v253.pastCommitsRejected = true // until 25.4.1.1

	v251 := v253
	v251.middleSplits = true // until YDB's pull request 25458

	// Commits involve relatives since YDB's pull request 11629.
	v244 := v251
	v244.childCommits = childCommitsUnchecked
	v244.relatives = relativesIgnored
	v244.unnamedSplits = false
	v244.noCommittedLag = true // usable from 24.4.4.20

	// persqueue/pqtablet/quota/read_quoter.cpp GetConsumerReadSpeed with PartitionReadQuotaIsTwiceWriteQuota.
	cloud := v253
	cloud.noAvailability = false
	cloud.writeSpeeds = speeds
	cloud.retentions = retentions
	cloud.readQuotaOfWrite = true

	serverless := cloud
	serverless.serverless = true

	// schema/common.cpp AddConsumer rejects important consumers if EnableTopicDiskSubDomainQuota is off.
	strict := cloud
	strict.noImportant = true
	strict.noAvailability = true
	strict.noReasons = true
	strict.noLoginReasons = true
	strict.createsOnce = true // as some builds of YDB's main branch do
	strict.syncedDescriptions = false
	strict.childCommits = childCommitsSkipping

	return map[Profile]rules{
		ProfileMain: main, ProfileNewest: v261, Profile253: v253, Profile251: v251, Profile244: v244,
		ProfileCloud: cloud, ProfileServerless: serverless, ProfileStrict: strict,
	}
}

func (p Profile) rules() (rules, error) {
	if p == "" {
		return rules{minimumSplits: true, unnamedSplits: true, childCommits: childCommitsDeferred, relatives: relativesAdjusted}, nil
	}
	if r, ok := profiles()[p]; ok {
		return r, nil
	}
	names := make([]string, 0, len(profiles()))
	for _, name := range Profiles() {
		names = append(names, string(name))
	}
	return rules{}, fmt.Errorf("topicd: profile %q is not one of %s", string(p), strings.Join(names, ", "))
}

// quotas returns the limits of a new database (ydb/core/tx/schemeshard, TSchemeLimits). The serverless limits
// come from Yandex Cloud's quota page, whose "shards" are interpreted as partitions.
func (r *rules) quotas() Quotas {
	q := Quotas{Paths: 10_000, Shards: 200_000}
	if r.serverless {
		q.Partitions = 100
		q.SchemaOperations = []RateLimit{{Count: 30, Per: time.Minute}, {Count: 1000, Per: 24 * time.Hour}}
	}
	return q
}

// check validates a configuration against the profile's allowed values.
func (r *rules) check(c *topicConfig) error {
	if r.writeSpeeds != nil && !slices.Contains(r.writeSpeeds, c.WriteSpeed) {
		return badRequest("write_speed per second in partition must have values from set {%s}, got %d", joined(r.writeSpeeds), c.WriteSpeed)
	}
	fits := func(l retentionLimit) bool {
		return c.RetentionMs <= l.period.Milliseconds() && c.RetentionMB >= l.minMB && c.RetentionMB <= l.maxMB
	}
	if r.retentions != nil && !slices.ContainsFunc(r.retentions, fits) {
		var text strings.Builder
		for _, l := range r.retentions {
			fmt.Fprintf(&text, " {hours : [0, %d], storage : [%d, %d]}", int(l.period.Hours()), l.minMB, l.maxMB)
		}
		return badRequest("retention hours and storage megabytes must fit one of:%s, provided values: hours %d, storage %d",
			text.String(), c.RetentionMs/time.Hour.Milliseconds(), c.RetentionMB)
	}
	for i := range c.Consumers {
		if r.noImportant && c.Consumers[i].Important {
			return badRequest("important flag is forbidden for consumer %s", c.Consumers[i].Name)
		}
	}
	if r.cluster {
		return checkClusterLimits(c)
	}
	return nil
}

// checkClusterLimits applies the limits that no administrator can raise. Source: ydb/core/tx/schemeshard,
// MaxPQWriteSpeedPerPartition and MaxPQLifetimeSeconds.
func checkClusterLimits(c *topicConfig) error {
	const (
		maxWriteSpeed       = 50 << 20
		maxRetentionSeconds = 31 * 24 * 60 * 60
	)
	if c.WriteSpeed > maxWriteSpeed {
		return schemeFailure(Ydb.StatusIds_BAD_REQUEST, "StatusInvalidParameter",
			"Invalid write speed: specified: %dbps, max: %dbps", c.WriteSpeed, maxWriteSpeed)
	}
	if seconds := c.RetentionMs / 1000; seconds > maxRetentionSeconds {
		return schemeFailure(Ydb.StatusIds_BAD_REQUEST, "StatusInvalidParameter",
			"Invalid retention period: specified: %ds, min: 1s, max: %ds", seconds, maxRetentionSeconds)
	}
	return nil
}

// readFrom returns the read_from of a consumer as the server keeps it, in Unix milliseconds. YDB drops the fraction
// of a second (ydb/services/lib/actors/pq_schema_actor.cpp, AddReadRuleToConfig).
func (r *rules) readFrom(ms int64) int64 {
	if r.cluster {
		return ms - ms%1000
	}
	return ms
}

func joined(in []int64) string {
	out := make([]string, len(in))
	for i, v := range in {
		out[i] = fmt.Sprint(v)
	}
	return strings.Join(out, ",")
}

// streamingType returns the encoded field that marks a described consumer as a streaming consumer. The field is
// an empty message that the generated code does not have yet.
func streamingType() []byte {
	const streamingConsumerType = 9
	return protowire.AppendBytes(protowire.AppendTag(nil, streamingConsumerType, protowire.BytesType), nil)
}
