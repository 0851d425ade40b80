package topictest

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
)

func schemeTests() []behaviour {
	return []behaviour{
		{"describe tells the leaf name, the kind and complete statistics", func(s *subject) {
			s.create(nil)
			d := s.describe()
			if d.GetSelf().GetType() != Ydb_Scheme.Entry_TOPIC || "/"+d.GetSelf().GetName() != s.path[len(s.path)-len(d.GetSelf().GetName())-1:] {
				s.Errorf("self is %v", d.GetSelf())
			}
			p := d.GetPartitions()
			if len(p) != 1 || !p[0].GetActive() {
				s.Errorf("partitions are %v", p)
			} else if stats := p[0].GetPartitionStats(); stats.GetLastWriteTime() == nil || stats.GetMaxWriteTimeLag() == nil {
				s.Errorf("statistics are %v", stats)
			}
		}},
		// pq_schema_actor.h Handle, schema/describe_operation.cpp, schema/drop_topic_operation.cpp
		{"a missing topic is SCHEME_ERROR to describe, alter and drop", func(s *subject) {
			d, err := s.topics.DescribeTopic(s.ctx, &Ydb_Topic.DescribeTopicRequest{Path: s.path})
			s.must(d, err, Ydb.StatusIds_SCHEME_ERROR, nil)
			a, err := s.topics.AlterTopic(s.ctx, &Ydb_Topic.AlterTopicRequest{Path: s.path})
			s.must(a, err, Ydb.StatusIds_SCHEME_ERROR, nil)
			x, err := s.topics.DropTopic(s.ctx, &Ydb_Topic.DropTopicRequest{Path: s.path})
			s.must(x, err, Ydb.StatusIds_SCHEME_ERROR, nil)
		}},
		// pq_schema_actor.cpp FillProposeRequestImpl, schema/create_topic.cpp, schema/validation.cpp
		{"create refuses settings that make no sense", func(s *subject) {
			// Without auto-partitioning, YDB ignores the maximum.
			inverted := &Ydb_Topic.PartitioningSettings{
				MinActivePartitions: 3, MaxActivePartitions: 2,
				AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP},
			}
			for name, req := range map[string]*Ydb_Topic.CreateTopicRequest{
				"unknown attribute":          {Attributes: map[string]string{"queue": "x"}},
				"unknown codec":              {SupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: []int32{77}}},
				"duplicate consumer":         {Consumers: []*Ydb_Topic.Consumer{{Name: "c"}, {Name: "c"}}},
				"consumer without a name":    {Consumers: []*Ydb_Topic.Consumer{{}}},
				"consumer with a slash":      {Consumers: []*Ydb_Topic.Consumer{{Name: "a/b"}}},
				"negative retention":         {RetentionPeriod: durationpb.New(-time.Second)},
				"fewer partitions at most":   {PartitioningSettings: inverted},
				"important and availability": {Consumers: []*Ydb_Topic.Consumer{{Name: "c", Important: true, AvailabilityPeriod: durationpb.New(time.Hour)}}},
			} {
				req.Path = s.path
				res, err := s.topics.CreateTopic(s.ctx, req)
				if err != nil {
					s.Fatal(err)
				}
				got := res.GetOperation().GetStatus()
				if got == Ydb.StatusIds_SUCCESS {
					// Versions before 25.4 ignore the availability period.
					ignored := name == "important and availability" && s.describe().GetConsumers()[0].GetAvailabilityPeriod() == nil
					dropped, err := s.topics.DropTopic(s.ctx, &Ydb_Topic.DropTopicRequest{Path: s.path})
					s.must(dropped, err, Ydb.StatusIds_SUCCESS, nil)
					if ignored {
						s.saw("availability periods are ignored")
						continue
					}
				}
				if got != Ydb.StatusIds_BAD_REQUEST {
					s.Errorf("%s: status %v", name, got)
				}
			}
		}},
		// pq_schema_actor.cpp CheckConfig, schema/alter_topic.cpp
		{"alter adds and drops consumers, and tells what is missing", func(s *subject) {
			s.create(nil)
			alter := func(req *Ydb_Topic.AlterTopicRequest, want Ydb.StatusIds_StatusCode) {
				s.Helper()
				req.Path = s.path
				res, err := s.topics.AlterTopic(s.ctx, req)
				s.must(res, err, want, nil)
			}
			alter(&Ydb_Topic.AlterTopicRequest{AddConsumers: []*Ydb_Topic.Consumer{{Name: "d"}}}, Ydb.StatusIds_SUCCESS)
			alter(&Ydb_Topic.AlterTopicRequest{AddConsumers: []*Ydb_Topic.Consumer{{Name: "d"}}}, Ydb.StatusIds_ALREADY_EXISTS)
			alter(&Ydb_Topic.AlterTopicRequest{DropConsumers: []string{"x"}}, Ydb.StatusIds_NOT_FOUND)
			alter(&Ydb_Topic.AlterTopicRequest{DropConsumers: []string{"c"}}, Ydb.StatusIds_SUCCESS)
			s.awaitChange("d as the only consumer", func(d *Ydb_Topic.DescribeTopicResult) bool {
				return len(d.GetConsumers()) == 1 && d.GetConsumers()[0].GetName() == "d"
			})
		}},
		// schemeshard__operation_alter_pq.cpp
		{"a fixed topic grows and never shrinks", func(s *subject) {
			s.create(nil)
			alter := func(n int64, want Ydb.StatusIds_StatusCode) {
				s.Helper()
				res, err := s.topics.AlterTopic(s.ctx, &Ydb_Topic.AlterTopicRequest{
					Path: s.path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: &n},
				})
				s.must(res, err, want, nil)
			}
			alter(3, Ydb.StatusIds_SUCCESS)
			s.awaitChange("three partitions", func(d *Ydb_Topic.DescribeTopicResult) bool { return len(d.GetPartitions()) == 3 })
			alter(2, Ydb.StatusIds_BAD_REQUEST)
		}},
	}
}
