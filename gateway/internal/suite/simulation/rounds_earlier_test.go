package simulation_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

// earlierSalt is odd, like all salts of releases up to 0.20.
const earlierSalt = "4711"

// createOnJobs creates a queue on the YDB topic of jobs, as the round's traits say. pairs has names and values of its
// attributes.
func (r *round) createOnJobs(name string, pairs ...string) {
	if !r.has(earlier) {
		r.must(r.createQueueCall(name, pairs...))
		return
	}

	r.storeAsEarlierRelease(name)
	r.addQueue(name)
	r.must(setQueueCall(name, append([]string{api.AttrPolicy, r.grant()}, pairs...)...))
}

// storeAsEarlierRelease stores what release 0.20 stored for a new queue: a create record with an odd salt, and a consumer
// without a mark. The first request that names the queue creates its journal, and binds it.
//
// A queue that joins the topic comes from release 0.21, which marked the consumer but stored no origin. Without that mark,
// the consumer would outlive its queue, as TestReleasedConsumers in cmd/sqsgate checks.
func (r *round) storeAsEarlierRelease(name string) {
	topic := "/local/" + r.jobs
	_, consumer, joins := strings.Cut(name, "@")
	create := object{
		"v": 1, "op": "create", "name": name, "incarnation": fmt.Sprint(2*len(r.queues) + 1), "time": time.Now().Unix(), "fifo": r.fifo,
		"own_journal": true, "flat_journal": true, "id_salt": earlierSalt,
	}
	if joins {
		create["topic_created"] = ydb.TopicID(r.DescribeYDBTopic(topic).GetSelf())
	}
	encoded, err := json.Marshal(create)
	testcheck.Must(r.T, err)
	r.WriteRecords(path.Join(teststack.StateRoot, "catalog"), 0, "catalog/"+name, teststack.TextRecord(string(encoded)))

	consumers := []*Ydb_Topic.Consumer{{Name: cmp.Or(consumer, teststack.DefaultConsumer)}}
	if joins {
		consumers[0].Attributes = ydb.GatewayMark()
		r.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: topic, AddConsumers: consumers})
		return
	}
	response, err := r.Conn.Topics().CreateTopic(r.T.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: topic, Consumers: consumers, RetentionPeriod: durationpb.New(time.Hour),
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{
			MinActivePartitions: 1, MaxActivePartitions: 10,
			AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
				Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
				PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
					StabilizationWindow: durationpb.New(30 * time.Second), UpUtilizationPercent: 80, DownUtilizationPercent: 20,
				},
			},
		},
	})
	testcheck.Must(r.T, ydb.Operation(response.GetOperation(), err, nil))
}

// tuneJobs changes the stabilization window of the YDB topic of jobs. If an earlier release has created that topic, the
// gateways then doubt that it is theirs, and never drop it.
func (r *round) tuneJobs() {
	speed := &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{SetStabilizationWindow: durationpb.New(time.Hour)}
	r.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + r.jobs, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
		AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{SetPartitionWriteSpeed: speed},
	}})
	r.logs[r.jobs].doubted = r.has(earlier)
}
