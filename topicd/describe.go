package topicd

import (
	"cmp"
	"maps"
	"strconv"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func millis(ms int64) *timestamppb.Timestamp { return timestamppb.New(time.UnixMilli(ms)) }

func noLag() *durationpb.Duration { return &durationpb.Duration{} }

func ids(in []uint32) []int64 {
	out := make([]int64, len(in))
	for i, id := range in {
		out[i] = int64(id)
	}
	return out
}

func (c *topicConfig) partitioning() *Ydb_Topic.PartitioningSettings {
	auto := c.Auto.withDefaults(unsetUpPercent, unsetDownPercent)
	return &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: c.MinActive, MaxActivePartitions: c.MaxActive,
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
			Strategy: Ydb_Topic.AutoPartitioningStrategy(auto.Strategy),
			PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
				StabilizationWindow:    durationpb.New(time.Duration(auto.WindowMs) * time.Millisecond),
				UpUtilizationPercent:   auto.UpPercent,
				DownUtilizationPercent: auto.DownPercent,
			},
		},
	}
}

func supportedCodecs(codecs []int32) *Ydb_Topic.SupportedCodecs {
	return &Ydb_Topic.SupportedCodecs{Codecs: append([]int32(nil), codecs...)}
}

func copyAttributes(in map[string]string) map[string]string {
	out := make(map[string]string, len(in))
	maps.Copy(out, in)
	return out
}

func (c *consumerConfig) describe(r *rules) *Ydb_Topic.Consumer {
	attrs := copyAttributes(c.Attributes)
	if _, ok := attrs["_service_type"]; !ok {
		attrs["_service_type"] = "data-streams"
	}
	delete(attrs, versionAttribute)
	if version := c.version(); version != 0 {
		attrs[versionAttribute] = strconv.FormatUint(version, 10)
	}
	out := &Ydb_Topic.Consumer{
		Name: c.Name, Important: c.Important, ReadFrom: millis(r.readFrom(c.ReadFromMs)),
		SupportedCodecs: supportedCodecs(c.Codecs), Attributes: attrs,
	}
	if !r.noConsumerTypes {
		out.ProtoReflect().SetUnknown(streamingType())
	}
	if c.AvailabilityMs > 0 {
		out.AvailabilityPeriod = durationpb.New(time.Duration(c.AvailabilityMs) * time.Millisecond)
	}
	return out
}

// storeSize returns store_size_bytes. In YDB, that is a figure for billing: it is 0 below two complete blobs, and then omits
// the first (ydb/core/persqueue/pqtablet/partition/partition.cpp, UserDataSize). The caller holds mu.
func (p *partition) storeSize() int64 {
	srv := p.topic.srv
	retained := p.bytes - p.dropped
	switch {
	case !srv.rules.cluster:
		return retained
	case retained < 2*srv.opts.BlobBytes:
		return 0
	}
	return retained - srv.opts.BlobBytes
}

// wholeKiB rounds a size down, so that a few bytes are described as 0 even without a profile.
func wholeKiB(bytes int64) int64 { return bytes &^ 1023 }

func (p *partition) location() *Ydb_Topic.PartitionLocation {
	return &Ydb_Topic.PartitionLocation{NodeId: nodeID, Generation: generation}
}

// lastWriteMs returns last_write_time. YDB keeps it in memory and begins with the time at which the tablet started
// (ydb/core/persqueue/pqtablet/partition/partition.cpp, WriteTimestamp). The caller holds mu.
func (p *partition) lastWriteMs() int64 {
	if p.topic.srv.rules.cluster {
		started := min(p.startedMs.Load(), p.topic.srv.now().UnixMilli()) // The clock may have been set back since.
		return max(cmp.Or(p.beforeTransactionsMs, p.lastWriteTime()), started)
	}
	return p.lastWriteTime()
}

// lastWriteTime returns the write time of the last durable message, or 0. The caller holds mu.
func (p *partition) lastWriteTime() int64 { return p.writeTimeOf(p.end-1, p.writtenMs) }

func (p *partition) stats() *Ydb_Topic.PartitionStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return &Ydb_Topic.PartitionStats{
		PartitionOffsets: &Ydb_Topic.OffsetsRange{Start: p.start, End: p.end},
		StoreSizeBytes:   wholeKiB(p.storeSize()), LastWriteTime: millis(p.lastWriteMs()), MaxWriteTimeLag: noLag(),
		BytesWritten: p.written.describe(time.Now()),
	}
}

func (p *partition) describe(c *partitionConfig, stats, location bool) *Ydb_Topic.DescribeTopicResult_PartitionInfo {
	out := &Ydb_Topic.DescribeTopicResult_PartitionInfo{
		PartitionId: int64(p.id), Active: c.Active, ChildPartitionIds: ids(c.Children), ParentPartitionIds: ids(c.Parents),
	}
	if len(c.From) > 0 || len(c.To) > 0 {
		out.KeyRange = &Ydb_Topic.PartitionKeyRange{FromBound: c.From, ToBound: c.To}
	}
	if stats {
		out.PartitionStats = p.stats()
	}
	if location {
		out.PartitionLocation = p.location()
	}
	return out
}

func (t *topic) describe(req *Ydb_Topic.DescribeTopicRequest) *Ydb_Topic.DescribeTopicResult {
	c := t.view("DescribeTopic", t.described(), nil)
	out := &Ydb_Topic.DescribeTopicResult{
		Self: t.entry.scheme(), PartitioningSettings: c.partitioning(),
		RetentionPeriod:    durationpb.New(time.Duration(c.RetentionMs) * time.Millisecond),
		RetentionStorageMb: c.RetentionMB, SupportedCodecs: supportedCodecs(c.Codecs),
		PartitionWriteSpeedBytesPerSecond: c.WriteSpeed, PartitionWriteBurstBytes: c.WriteBurst,
		Attributes: copyAttributes(c.Attributes), MetricsLevel: c.Metrics, ContentBasedDeduplication: c.ContentID,
	}
	var size, last int64
	var perMinute, perHour, perDay int64
	now := time.Now()
	for i, p := range c.parts {
		if c.hides(p.id) {
			continue
		}
		info := p.describe(&c.Partitions[i], req.GetIncludeStats(), req.GetIncludeLocation())
		if t.srv.rules.cluster && c.Changefeed && !c.autoPartitioned() {
			info.KeyRange = tableKeyRange(i, len(c.parts))
		}
		out.Partitions = append(out.Partitions, info)
		p.mu.Lock()
		size += p.storeSize()
		w := p.written.describe(now)
		perMinute += w.GetPerMinute()
		perHour += w.GetPerHour()
		perDay += w.GetPerDay()
		if written := p.lastWriteMs(); last == 0 || written < last {
			last = written
		}
		p.mu.Unlock()
	}
	for i := range c.Consumers {
		cons := c.Consumers[i].describe(&t.srv.rules)
		if req.GetIncludeStats() {
			cons.ConsumerStats = c.consumerStats(cons.GetName())
		}
		out.Consumers = append(out.Consumers, cons)
	}
	if req.GetIncludeStats() {
		out.TopicStats = &Ydb_Topic.DescribeTopicResult_TopicStats{
			StoreSizeBytes: wholeKiB(size), MinLastWriteTime: millis(last), MaxWriteTimeLag: noLag(),
			BytesWritten: &Ydb_Topic.MultipleWindowsStat{PerMinute: perMinute, PerHour: perHour, PerDay: perDay},
		}
	}
	return out
}

func (t *topic) describePartition(cfg *topicConfig, p *partition, req *Ydb_Topic.DescribePartitionRequest) *Ydb_Topic.DescribePartitionResult {
	hidden := t.view("DescribePartition", cfg, p).hides(p.id)
	shown := t.srv.rules.outsideDescribeTopic(&cfg.Partitions[p.id])
	return &Ydb_Topic.DescribePartitionResult{Partition: p.describe(shown, req.GetIncludeStats() && !hidden, req.GetIncludeLocation())}
}

// outsideDescribeTopic returns what DescribeConsumer and DescribePartition show of a partition's configuration.
func (r *rules) outsideDescribeTopic(c *partitionConfig) *partitionConfig {
	if !r.cluster {
		return c
	}
	return &partitionConfig{ID: c.ID, Active: c.Active || r.stableDescriptions}
}

// consumerStats combines a consumer's statistics over all partitions.
func (c *topicConfig) consumerStats(consumer string) *Ydb_Topic.Consumer_ConsumerStats {
	read := new(Ydb_Topic.MultipleWindowsStat)
	var lag time.Duration
	for _, p := range c.parts {
		if p.topic.srv.rules.cluster { // The embedded server's sends wait for this description, so it must read no message.
			lag = max(lag, p.committedLag(consumer))
		}
		w := p.bytesRead(consumer)
		read.PerMinute += w.GetPerMinute()
		read.PerHour += w.GetPerHour()
		read.PerDay += w.GetPerDay()
	}
	return &Ydb_Topic.Consumer_ConsumerStats{
		MinPartitionsLastReadTime: millis(0), MaxReadTimeLag: noLag(), MaxWriteTimeLag: noLag(), MaxCommittedTimeLag: durationpb.New(lag),
		BytesRead: read,
	}
}

func (t *topic) describeConsumer(c *consumerConfig, req *Ydb_Topic.DescribeConsumerRequest) *Ydb_Topic.DescribeConsumerResult {
	self := t.entry.scheme()
	self.Name += "/" + c.Name
	self.Type = Ydb_Scheme.Entry_TOPIC
	out := &Ydb_Topic.DescribeConsumerResult{Self: self, Consumer: c.describe(&t.srv.rules)}
	if req.GetIncludeStats() {
		out.Consumer.ConsumerStats = t.config.Load().consumerStats(c.Name)
	}
	cfg := t.view("DescribeConsumer", t.config.Load(), nil)
	for i, p := range cfg.parts {
		hidden := cfg.hides(p.id)
		listed := !hidden || (p == cfg.splitting && t.srv.rules.stableDescriptions)
		if !listed {
			continue
		}
		pc := t.srv.rules.outsideDescribeTopic(&cfg.Partitions[i])
		info := &Ydb_Topic.DescribeConsumerResult_PartitionInfo{
			PartitionId: int64(p.id), Active: pc.Active,
			ChildPartitionIds: ids(pc.Children), ParentPartitionIds: ids(pc.Parents),
		}
		switch {
		case !req.GetIncludeStats():
		case hidden:
			// In YDB, the balancer's response creates these while the consumer has a read session. It has no offsets.
			info.PartitionConsumerStats = new(Ydb_Topic.DescribeConsumerResult_PartitionConsumerStats)
		default:
			info.PartitionStats = p.stats()
			info.PartitionConsumerStats = p.consumerStats(c.Name)
		}
		if req.GetIncludeLocation() {
			info.PartitionLocation = p.location()
		}
		out.Partitions = append(out.Partitions, info)
	}
	return out
}

func (p *partition) consumerStats(consumer string) *Ydb_Topic.DescribeConsumerResult_PartitionConsumerStats {
	committed := p.committed(consumer)
	out := &Ydb_Topic.DescribeConsumerResult_PartitionConsumerStats{
		LastReadOffset: committed, CommittedOffset: committed,
		PartitionReadSessionCreateTime: millis(0), LastReadTime: millis(0),
		MaxReadTimeLag: noLag(), MaxWriteTimeLag: noLag(), MaxCommittedTimeLag: durationpb.New(p.committedLag(consumer)),
		BytesRead: p.bytesRead(consumer),
	}
	if ps := p.reader(consumer); ps != nil {
		out.LastReadOffset = max(committed, ps.next.Load())
		out.ReadSessionId = ps.session.id
		out.ReaderName = ps.session.name
		out.ConnectionNodeId = nodeID
		out.PartitionReadSessionCreateTime = timestamppb.New(ps.created)
		out.LastReadTime = millis(ps.lastRead.Load())
	}
	return out
}
