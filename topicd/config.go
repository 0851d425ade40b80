package topicd

import (
	"cmp"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const (
	defaultRetention  = 24 * time.Hour
	defaultWriteSpeed = 1 << 20 // bytes per second and partition
	maxConsumers      = 3000
	// The remaining limits are topicd's own.
	maxPartitions     = 10_000 // per topic
	maxConsumerName   = 255    // bytes
	maxAttributeBytes = 10_240 // names and values, of a topic or a consumer
	maxCodecs         = 100    // per list
)

// topicConfig is the durable configuration of a topic. It is immutable: a change creates a new value.
type topicConfig struct {
	MinActive   int64             `json:"min_active"`
	MaxActive   int64             `json:"max_active,omitempty"`
	Auto        autoConfig        `json:"auto"`
	RetentionMs int64             `json:"retention_ms"`
	RetentionMB int64             `json:"retention_mb,omitempty"`
	Codecs      []int32           `json:"codecs,omitempty"`
	WriteSpeed  int64             `json:"write_speed"`
	WriteBurst  int64             `json:"write_burst"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	Consumers   []consumerConfig  `json:"consumers,omitempty"`
	Metrics     *uint32           `json:"metrics_level,omitempty"`
	ContentID   bool              `json:"content_based_deduplication,omitempty"`
	Changefeed  bool              `json:"changefeed,omitempty"`
	Partitions  []partitionConfig `json:"partitions"` // dense ids from 0

	// These are set by topic.setConfig, so that one load of the pointer yields a consistent set of partitions.
	parts  []*partition // by id
	active int          // number of active partitions
}

type autoConfig struct {
	Strategy    int32 `json:"strategy,omitempty"` // Ydb_Topic.AutoPartitioningStrategy
	WindowMs    int64 `json:"window_ms,omitempty"`
	UpPercent   int32 `json:"up_percent,omitempty"`
	DownPercent int32 `json:"down_percent,omitempty"`
}

type consumerConfig struct {
	Name           string            `json:"name"`
	Important      bool              `json:"important,omitempty"`
	ReadFromMs     int64             `json:"read_from_ms,omitempty"`
	Codecs         []int32           `json:"codecs,omitempty"`
	Attributes     map[string]string `json:"attributes,omitempty"`
	AvailabilityMs int64             `json:"availability_ms,omitempty"`
}

// partitionConfig holds a partition's key range, parents and children. Active is false once it has been split.
type partitionConfig struct {
	ID       uint32   `json:"id"`
	From     []byte   `json:"from,omitempty"` // first key; empty = from the beginning
	To       []byte   `json:"to,omitempty"`   // key after the last; empty = to the end
	Active   bool     `json:"active"`
	Parents  []uint32 `json:"parents,omitempty"`
	Children []uint32 `json:"children,omitempty"`
}

func (c *topicConfig) autoPartitioned() bool {
	return c.Auto.Strategy > int32(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_DISABLED)
}

func (c *topicConfig) consumer(name string) *consumerConfig {
	for i := range c.Consumers {
		if c.Consumers[i].Name == name {
			return &c.Consumers[i]
		}
	}
	return nil
}

// clone returns a copy whose lists may be changed.
func (c *topicConfig) clone() *topicConfig {
	out := *c
	out.Codecs = slices.Clone(c.Codecs)
	out.Consumers = slices.Clone(c.Consumers)
	out.Partitions = slices.Clone(c.Partitions)
	return &out
}

// addPartitions adds n active partitions. They get key bounds if they are the first partitions of an
// auto-partitioned topic.
func (c *topicConfig) addPartitions(n int) {
	first := len(c.Partitions)
	for range n {
		c.Partitions = append(c.Partitions, partitionConfig{ID: uint32(len(c.Partitions)), Active: true})
	}
	if first == 0 && c.autoPartitioned() {
		c.setBounds()
	}
}

// setBounds divides the key space evenly among the partitions, which have not split.
func (c *topicConfig) setBounds() {
	n := len(c.Partitions)
	for i := range n {
		p := &c.Partitions[i]
		if i > 0 {
			p.From = upperBound(i-1, n)
		}
		if i < n-1 {
			p.To = upperBound(i, n)
		}
	}
}

// newTopicConfig turns a create request into a configuration.
func newTopicConfig(req *Ydb_Topic.CreateTopicRequest, profile *rules) (*topicConfig, error) {
	set := req.GetPartitioningSettings()
	cfg := &topicConfig{
		MinActive: set.GetMinActivePartitions(), MaxActive: set.GetMaxActivePartitions(),
		RetentionMs: defaultRetention.Milliseconds(), RetentionMB: req.GetRetentionStorageMb(),
		Codecs:     slices.Clone(req.GetSupportedCodecs().GetCodecs()),
		WriteSpeed: req.GetPartitionWriteSpeedBytesPerSecond(), WriteBurst: req.GetPartitionWriteBurstBytes(),
		Attributes: req.GetAttributes(), Metrics: req.MetricsLevel, ContentID: req.GetContentBasedDeduplication(),
	}
	if r := req.GetRetentionPeriod(); r != nil {
		ms, err := retentionMs(r)
		if err != nil {
			return nil, err
		}
		cfg.RetentionMs = ms
	}
	auto := set.GetAutoPartitioningSettings()
	cfg.Auto = autoConfig{
		Strategy:    int32(auto.GetStrategy()),
		WindowMs:    auto.GetPartitionWriteSpeed().GetStabilizationWindow().AsDuration().Milliseconds(),
		UpPercent:   auto.GetPartitionWriteSpeed().GetUpUtilizationPercent(),
		DownPercent: auto.GetPartitionWriteSpeed().GetDownUtilizationPercent(),
	}
	cfg.defaults(90, 30)
	if err := cfg.takeChangefeedAttribute(); err != nil {
		return nil, err
	}
	if err := checkMetering(req.GetMeteringMode()); err != nil {
		return nil, err
	}
	for _, in := range req.GetConsumers() {
		if cfg.consumer(in.GetName()) != nil {
			return nil, badRequest("Duplicate consumer name %s", in.GetName())
		}
		cons, err := newConsumerConfig(in, profile)
		if err != nil {
			return nil, err
		}
		cfg.Consumers = append(cfg.Consumers, cons)
	}
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if err := profile.check(cfg); err != nil {
		return nil, err
	}
	cfg.addPartitions(int(cfg.MinActive))
	return cfg, nil
}

// defaults fills in the unset fields. up and down are the default utilization percentages of auto-partitioning.
func (c *topicConfig) defaults(up, down int32) {
	c.MinActive = cmp.Or(c.MinActive, 1)
	c.WriteSpeed = cmp.Or(c.WriteSpeed, defaultWriteSpeed)
	c.WriteBurst = cmp.Or(c.WriteBurst, c.WriteSpeed)
	if c.autoPartitioned() {
		c.Auto = c.Auto.withDefaults(up, down)
	}
}

// The utilization percentages of a topic that was created without auto-partitioning. They are described, and take
// effect when AlterTopic sets a strategy.
const (
	unsetUpPercent   = 80
	unsetDownPercent = 20
)

func (a autoConfig) withDefaults(up, down int32) autoConfig {
	a.WindowMs = cmp.Or(a.WindowMs, (300 * time.Second).Milliseconds())
	a.UpPercent = cmp.Or(a.UpPercent, up)
	a.DownPercent = cmp.Or(a.DownPercent, down)
	return a
}

func newConsumerConfig(in *Ydb_Topic.Consumer, r *rules) (consumerConfig, error) {
	if unknown := in.ProtoReflect().GetUnknown(); len(unknown) > 0 && sharedConsumer(unknown) {
		return consumerConfig{}, badRequest("shared consumers is disabled")
	}
	if err := checkVersion(in.GetName(), in.GetAttributes()); err != nil {
		return consumerConfig{}, err
	}
	c := consumerConfig{
		Name: in.GetName(), Important: in.GetImportant(),
		Codecs: slices.Clone(in.GetSupportedCodecs().GetCodecs()), Attributes: consumerAttributes(in.GetAttributes()),
	}
	if !r.noAvailability {
		c.AvailabilityMs = in.GetAvailabilityPeriod().AsDuration().Milliseconds()
	}
	c.ReadFromMs = r.readFrom(clientMillis(in.GetReadFrom()))
	return c, nil
}

// lastMs is the end of the year 9999, the latest valid Timestamp.
const lastMs = 253_402_300_799_999

// clientMillis converts a client's timestamp to Unix milliseconds, clamped to the years 1970 to 9999.
func clientMillis(t *timestamppb.Timestamp) int64 {
	s := min(max(t.GetSeconds(), 0), lastMs/1000)
	return min(s*1000+int64(t.GetNanos())/int64(time.Millisecond), lastMs)
}
