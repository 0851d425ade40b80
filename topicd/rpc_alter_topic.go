package topicd

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/store"
)

// AlterTopic changes the settings that the request names and leaves the rest.
//
// Errors: BAD_REQUEST (validate.go), SCHEME_ERROR for a missing topic,
// NOT_FOUND for a missing consumer, ALREADY_EXISTS for a consumer added twice,
// PRECONDITION_FAILED beyond the limits of the server (usage.go).
// A larger minimum splits the partitions of an auto-partitioned topic under ProfileMain, and otherwise adds none.
// Enabling auto-partitioning gives key bounds to the existing partitions. A new _version resets a consumer's offsets.
func (s *Server) AlterTopic(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) (*Ydb_Topic.AlterTopicResponse, error) {
	err := s.unary(ctx, "AlterTopic", func(ctx context.Context) error {
		return s.opts.Control.slowAlter(ctx, s, req.GetPath(), func() error { return s.alterTopic(ctx, req) })
	})
	return &Ydb_Topic.AlterTopicResponse{Operation: operation(&Ydb_Topic.AlterTopicResult{}, err)}, nil
}

func (s *Server) alterTopic(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	topic, err := s.findTopic(ctx, req.GetPath())
	if err != nil {
		return err
	}
	old := topic.config.Load()
	if old.Changefeed {
		if req.GetAlterAttributes()[ChangefeedAttribute] == "drop" {
			return s.drop(ctx, topic)
		}
		if err := s.rules.checkChangefeedAlter(old, req); err != nil {
			return err
		}
	}
	cfg := old.clone()
	if err := cfg.alter(req, &s.rules); err != nil {
		return err
	}

	var parents []*partition
	// Release 0.6 has stored minimums without splitting. Other changes of such a topic must not need room for partitions.
	setsMinimum := req.GetAlterPartitioningSettings().GetSetMinActivePartitions() > 0
	if s.rules.minimumSplits && setsMinimum && old.autoPartitioned() {
		parents, err = cfg.splitToMinimum()
		if err != nil {
			return err
		}
	}
	if err := s.quotas.admitConsumers(cfg); err != nil {
		return err
	}
	value, err := topic.entry.encode(cfg)
	if err != nil {
		return err
	}
	now := topic.entry.usage(cfg, value)
	if err := s.admit(ctx, now.minus(s.tree.usage(topic.entry.path))); err != nil {
		return err
	}
	room := topic.room()
	if len(req.GetAddConsumers()) == 0 && len(cfg.Partitions) == len(old.Partitions) {
		room = store.RoomReserve // a shorter retention or fewer consumers can free space
	}
	reset := cfg.newVersions(old)
	put := func(b *store.Batch) {
		b.PutEntry(topic.entry.path, value)
		for _, name := range reset {
			topic.resetOffsets(b, name)
		}
		for _, name := range req.GetDropConsumers() {
			if s.rules.cluster && cfg.consumer(name) != nil {
				continue // The request adds it again. YDB sees only the resulting list, and so keeps its offsets.
			}
			for _, p := range topic.partitions() {
				p.forget(b, name)
			}
		}
	}
	if err := s.reconfigure(ctx, &configOp{topic: topic, config: cfg, parents: parents, room: room, put: put}); err != nil {
		return err
	}
	s.tree.resized(topic.entry.path, now)
	for _, name := range reset {
		for _, p := range topic.partitions() {
			p.interruptReader(name)
		}
	}
	for _, g := range topic.allGroups() {
		if cfg.consumer(g.consumer) == nil {
			g.end(schemeError("no read rule provided for consumer '%s' in topic '%s'", g.consumer, topic.entry.path))
			continue
		}
		g.rebalance()
	}
	return nil
}

// forget drops the committed offset of a consumer. It runs in the committer.
func (p *partition) forget(b *store.Batch, consumer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.commits, consumer)
	delete(p.readBytes, consumer)
	delete(p.uncommitted, consumer)
	if ps := p.readers[consumer]; ps != nil {
		ps.interrupted = true
		delete(p.readers, consumer)
	}
	b.DeleteCommit(p.topic.id, p.id, consumer)
}

func (c *topicConfig) alter(req *Ydb_Topic.AlterTopicRequest, profile *rules) error {
	if err := checkMetering(req.GetSetMeteringMode()); err != nil {
		return err
	}
	if d := req.GetSetRetentionPeriod(); d != nil {
		ms, err := retentionMs(d)
		if err != nil {
			return err
		}
		c.RetentionMs = ms
	}
	if req.SetRetentionStorageMb != nil {
		c.RetentionMB = req.GetSetRetentionStorageMb()
	}
	if set := req.GetSetSupportedCodecs(); set != nil {
		c.Codecs = slices.Clone(set.GetCodecs())
	}
	if req.SetPartitionWriteSpeedBytesPerSecond != nil {
		c.WriteSpeed = req.GetSetPartitionWriteSpeedBytesPerSecond()
	}
	if req.SetPartitionWriteBurstBytes != nil {
		c.WriteBurst = req.GetSetPartitionWriteBurstBytes()
	}
	if req.SetContentBasedDeduplication != nil {
		c.ContentID = req.GetSetContentBasedDeduplication()
	}
	switch m := req.GetMetricsLevel().(type) {
	case *Ydb_Topic.AlterTopicRequest_SetMetricsLevel:
		c.Metrics = &m.SetMetricsLevel
	case *Ydb_Topic.AlterTopicRequest_ResetMetricsLevel:
		c.Metrics = nil
	}
	if len(req.GetAlterAttributes()) > 0 {
		c.Attributes = copyAttributes(c.Attributes)
		for k, v := range req.GetAlterAttributes() {
			if v == "" {
				delete(c.Attributes, k) // an empty value resets the attribute
				continue
			}
			c.Attributes[k] = v
		}
	}
	if err := c.alterPartitioning(req.GetAlterPartitioningSettings()); err != nil {
		return err
	}
	if err := c.applyZeroMaximum(req.GetAlterPartitioningSettings(), profile); err != nil {
		return err
	}
	if err := c.alterConsumers(req, profile); err != nil {
		return err
	}
	if err := c.validate(); err != nil {
		return err
	}
	if err := profile.check(c); err != nil {
		return err
	}
	if n := int(c.MinActive) - len(c.Partitions); n > 0 && !c.autoPartitioned() {
		c.addPartitions(n)
	}
	return nil
}

func (c *topicConfig) alterPartitioning(set *Ydb_Topic.AlterPartitioningSettings) error {
	if set == nil {
		return nil
	}
	if set.SetMinActivePartitions != nil {
		n := cmp.Or(set.GetSetMinActivePartitions(), 1)
		if n > 0 && n < int64(len(c.Partitions)) && !c.autoPartitioned() {
			return badRequest("Invalid total groups count specified: %d vs %d (current)", n, len(c.Partitions))
		}
		c.MinActive = n
	}
	if set.SetMaxActivePartitions != nil {
		c.MaxActive = set.GetSetMaxActivePartitions()
	}
	auto := set.GetAlterAutoPartitioningSettings()
	if auto == nil {
		return nil
	}
	was := c.autoPartitioned()
	if auto.SetStrategy != nil {
		c.Auto.Strategy = int32(auto.GetSetStrategy())
		if was && !c.autoPartitioned() {
			return badRequest("Can't disable auto partitioning.")
		}
		if !was && c.autoPartitioned() {
			c.setBounds()
		}
	}
	if speed := auto.GetSetPartitionWriteSpeed(); speed != nil {
		if w := speed.GetSetStabilizationWindow(); w != nil {
			c.Auto.WindowMs = w.AsDuration().Milliseconds()
		}
		if speed.SetUpUtilizationPercent != nil {
			c.Auto.UpPercent = speed.GetSetUpUtilizationPercent()
		}
		if speed.SetDownUtilizationPercent != nil {
			c.Auto.DownPercent = speed.GetSetDownUtilizationPercent()
		}
	}
	c.defaults(unsetUpPercent, unsetDownPercent)
	return nil
}

// applyZeroMaximum handles a request that sets the maximum partition count to 0. Without a profile, that removes the limit.
// Source: ydb/core/tx/schemeshard/schemeshard__operation_alter_pq.cpp.
func (c *topicConfig) applyZeroMaximum(set *Ydb_Topic.AlterPartitioningSettings, profile *rules) error {
	switch {
	case set == nil || set.SetMaxActivePartitions == nil || c.MaxActive != 0:
	case profile.zeroMaximumIsMinimum:
		c.MaxActive = c.MinActive
	case profile.cluster && c.autoPartitioned():
		return schemeFailure(Ydb.StatusIds_BAD_REQUEST, "StatusInvalidParameter", "Invalid min and max partition count specified: %d > 0", c.MinActive)
	}
	return nil
}

func (c *topicConfig) alterConsumers(req *Ydb_Topic.AlterTopicRequest, r *rules) error {
	for _, name := range req.GetDropConsumers() {
		if c.consumer(name) == nil {
			return statusf(Ydb.StatusIds_NOT_FOUND, "some consumers in drop_consumers are missing already: %s", name)
		}
		c.Consumers = slices.DeleteFunc(c.Consumers, func(x consumerConfig) bool { return x.Name == name })
	}
	for _, in := range req.GetAddConsumers() {
		if c.consumer(in.GetName()) != nil {
			return statusf(Ydb.StatusIds_ALREADY_EXISTS, "Duplicate consumer name %s", in.GetName())
		}
		cons, err := newConsumerConfig(in, r)
		if err != nil {
			return err
		}
		c.Consumers = append(c.Consumers, cons)
	}
	for _, in := range req.GetAlterConsumers() {
		cons := c.consumer(in.GetName())
		if cons == nil {
			return statusf(Ydb.StatusIds_NOT_FOUND, "consumer %s is missing", in.GetName())
		}
		if err := checkVersion(in.GetName(), in.GetAlterAttributes()); err != nil {
			return err
		}
		cons.alter(in, r)
	}
	return nil
}

func (c *consumerConfig) alter(in *Ydb_Topic.AlterConsumer, profile *rules) {
	if in.SetImportant != nil {
		c.Important = in.GetSetImportant()
	}
	if from := in.GetSetReadFrom(); from != nil {
		c.ReadFromMs = profile.readFrom(clientMillis(from))
	}
	if set := in.GetSetSupportedCodecs(); set != nil {
		c.Codecs = slices.Clone(set.GetCodecs())
	}
	if len(in.GetAlterAttributes()) > 0 {
		attrs := copyAttributes(c.Attributes)
		maps.Copy(attrs, in.GetAlterAttributes())
		c.Attributes = consumerAttributes(attrs)
	}
	if profile.noAvailability {
		return
	}
	switch a := in.GetAvailabilityPeriodAction().(type) {
	case *Ydb_Topic.AlterConsumer_SetAvailabilityPeriod:
		c.AvailabilityMs = a.SetAvailabilityPeriod.AsDuration().Milliseconds()
	case *Ydb_Topic.AlterConsumer_ResetAvailabilityPeriod:
		c.AvailabilityMs = 0
	}
}
