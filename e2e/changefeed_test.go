//go:build e2e

package e2e

import (
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// recentChange is the age up to which a change is certain to be within the default retention of a changefeed.
const recentChange = 12 * time.Hour

// TestChangefeedDelivers receives a change through a gateway. On a cluster, it only reads what the table's owner has written.
func TestChangefeedDelivers(t *testing.T) {
	t.Parallel()
	feed := "shop/orders/feed"
	if cluster() != "" {
		feed = suppliedChangefeed(t)
	}

	// The queue root contains the table. With a consumer of its own, the gateway takes no other topic there for a queue.
	root, _ := path.Split(path.Dir(feed))
	consumer := "sqsgate-test-" + strconv.FormatUint(rand.Uint64(), 36)
	d := newDeployment(t, separate, "--queue-root="+strings.TrimSuffix(root, "/"), "--consumer="+consumer)
	if cluster() == "" {
		imitateChangefeed(t, d, feed)
	}

	q := d.Actions(t, jsonProtocol).Create(t, strings.TrimPrefix(feed, root))
	defer func() {
		_, err := q.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: q.URL})
		testcheck.Must(t, err)
	}()

	change := q.ReceiveOne()
	if *change.Body == "" {
		t.Error("the change has no body")
	}
	q.Delete(change)
}

// suppliedChangefeed returns the path of the cluster's changefeed, relative to the database. It skips the test unless that
// has a change to receive.
func suppliedChangefeed(t *testing.T) string {
	t.Helper()
	feed := os.Getenv("SQSGATE_TEST_CHANGEFEED")
	if feed == "" {
		t.Skip("not tried: no changefeed was given")
	}

	db := clusterDriver(t)
	var described *ydb.Description
	testcheck.EventuallySucceeds(t, time.Minute, "a description of the changefeed", func() (err error) {
		described, err = ydb.Describe(t.Context(), topicsOf(db), ydb.DescribeRequest{Path: feed, Stats: true})
		return err
	})
	if !slices.ContainsFunc(described.Partitions, hasRecentChange) {
		t.Skip("not tried: the changefeed has no recent change")
	}
	return strings.TrimPrefix(feed, db.Name()+"/")
}

func hasRecentChange(p ydb.Partition) bool {
	return p.End > p.Start && (p.LastWrite.IsZero() || time.Since(p.LastWrite) < recentChange)
}

// imitateChangefeed creates a changefeed with one change on topicd.
func imitateChangefeed(t *testing.T, d *Deployment, feed string) {
	t.Helper()
	db := d.YDB(t)
	attributes := topicoptions.CreateWithAttributes(map[string]string{topicd.ChangefeedAttribute: "true"})
	testcheck.Must(t, db.Topic().Create(t.Context(), feed, attributes))

	table := newBareWriter(t, db, feed, topicd.ChangefeedProducer)
	testcheck.Must(t, table.write(t.Context(), topictypes.CodecRaw, bareMessage{data: []byte(`{"update":{},"key":[1]}`)}))
}
