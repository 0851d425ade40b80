//go:build e2e

package e2e

import (
	"path"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
)

// forgetUnmarkedSends removes the sends from q.sent that look like the messages of a Topic API writer. Release 0.4 stores
// such sends while it is at its limit on new producer IDs. docs/upgrading-early-releases.md says that their retries
// can be delivered again.
func (q *splitQueue) forgetUnmarkedSends() {
	q.t.Helper()
	var described []ydb.Partition
	testcheck.Eventually(q.t, time.Minute, "a description of "+q.topic, func() bool {
		described = describePartitions(q.t.Context(), q.t, q.db, q.topic, "")
		return described != nil
	})
	topics := Ydb_Topic_V1.NewTopicServiceClient(sdk.GRPCConn(q.db))
	for _, p := range described {
		source := ydb.SourceOf(topics, path.Join(q.db.Name(), q.topic), p.ID)
		testcheck.Must(q.t, source.Tail(q.t.Context(), 0, time.UnixMilli(0), func(m *ydb.Message) {
			marked := strings.HasPrefix(m.ProducerID, "sqsgate/")
			for _, item := range m.Metadata {
				marked = marked || item.GetKey() == "__sqs_checked"
			}
			if !marked {
				id := strings.TrimSpace(string(m.Data))
				q.t.Logf("the send %s to %s has no producer ID", id, q.topic)
				delete(q.sent, id)
			}
		}))
	}
}
