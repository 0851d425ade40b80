package mixed_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/teststack"
)

// Releases 0.1 and 0.2 stored the same record for their own topics and for discovered ones.
func TestDeletingAnEarlyReleasesQueueDropsOnlyOurTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.QueueNames() // Waits until the catalog exists.
		for i, name := range []string{"ours", "theirs"} {
			record := fmt.Sprintf(`{"v":1,"op":"create","name":%q,"incarnation":"%d","time":%d,"bound":true}`, name, i+1, time.Now().Unix())
			s.CreateYDBTopic("/local/"+name, 1, teststack.DefaultConsumer)
			s.WriteRecords(teststack.CatalogTopic, 0, name, teststack.TextRecord(record))
		}
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/ours", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
			SetMaxActivePartitions: new(int64(10)),
			AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{
				SetStrategy: new(Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP),
				SetPartitionWriteSpeed: &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{
					SetStabilizationWindow:    durationpb.New(30 * time.Second),
					SetUpUtilizationPercent:   new(int32(80)),
					SetDownUtilizationPercent: new(int32(20)),
				},
			},
		}})

		for _, name := range []string{"ours", "theirs"} {
			s.Call("DeleteQueue", object{"QueueUrl": name})
		}
		s.WantNoYDBTopic("/local/ours")
		s.WantConsumers("/local/theirs")
	})
}
