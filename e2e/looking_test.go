//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/internal/testing/testcheck"
)

// The consumer of another application, and the number of messages that it has to read.
const (
	lookedTopic    = "archive.fifo" // Only a FIFO queue has all routes.
	lookedConsumer = "shop"
	lookedQueue    = lookedTopic + "@" + lookedConsumer
	lookedMessages = 10
)

// TestLookingHarmsNoOtherApplication names another application's consumer, which is six days behind. It then makes a queue
// of that consumer by mistake, makes every request that only reads, and deletes the queue.
func TestLookingHarmsNoOtherApplication(t *testing.T) {
	t.Parallel()
	d := newEmptyDatabase(t)
	writeArchive(t, d)
	db := d.YDB(t)
	before := describeArchive(t, db)

	d.StartGateway()
	a := d.Actions(t, jsonProtocol)
	_, err := a.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new(lookedQueue)})
	wantCode(t, "receiving with the application's consumer", err, noQueue)
	wantArchiveUntouched(t, db, before)

	created := succeed(a.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new(lookedQueue), Attributes: attributes{"FifoQueue": "true"}}))(t)
	callReadOnlyActions(t, d, lookedMessages)
	getEveryRoute(t, d)
	u := newImportTerminal(t, d)
	u.run("sqsgate check --ydb " + d.TopicDSN())
	u.run("AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any AWS_REGION=us-east-1 sqsgate import " + d.Endpoint())
	succeed(a.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: created.QueueUrl}))(t)

	d.stopGateways(t)
	wantArchiveUntouched(t, db, before)
	readArchive(t, startArchiveReader(t, db), 0, lookedMessages)
}

// writeArchive creates a topic that keeps 14 days. All its messages but the last are six days old.
func writeArchive(t *testing.T, d *Deployment) {
	t.Helper()
	restart := func(offset string) *sdk.Driver {
		d.KillTopicd()
		d.topics = append(profileFlags(), "--topicd-clock-offset="+offset)
		d.StartTopicd()
		return d.YDB(t)
	}
	write := func(db *sdk.Driver, from, to int) {
		w := openWriter(t, db, lookedTopic, "shop", topictypes.CodecRaw)
		for i := from; i < to; i++ {
			testcheck.Must(t, w.Write(t.Context(), topicwriter.Message{Data: strings.NewReader(strconv.Itoa(i))}))
		}
		testcheck.Must(t, w.Close(t.Context()))
	}

	db := restart("-144h")
	testcheck.Must(t, db.Topic().Create(t.Context(), lookedTopic, topicoptions.CreateWithRetentionPeriod(14*24*time.Hour),
		topicoptions.CreateWithConsumer(topictypes.Consumer{Name: lookedConsumer})))
	write(db, 0, lookedMessages-1)
	write(restart("0s"), lookedMessages-1, lookedMessages)
}

func startArchiveReader(t *testing.T, db *sdk.Driver) *topicreader.Reader {
	t.Helper()
	reader := succeed(db.Topic().StartReader(lookedConsumer, topicoptions.ReadTopic(lookedTopic),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync), topicoptions.WithReaderCommitTimeLagTrigger(0)))(t)
	t.Cleanup(func() { _ = reader.Close(t.Context()) }) // The context has ended, so Close does not wait.
	return reader
}

func readArchive(t *testing.T, reader *topicreader.Reader, from, to int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	for i := from; i < to; i++ {
		m := succeed(reader.ReadMessage(ctx))(t)
		if body := string(succeed(io.ReadAll(m))(t)); body != strconv.Itoa(i) {
			t.Fatalf("the application reads message %s, want %d", body, i)
		}
		testcheck.Must(t, reader.Commit(ctx, m))
	}
}

// archiveState is the settings of the topic and its consumer, and the offset and the reader of each partition.
type archiveState struct {
	topic      topictypes.TopicDescription
	partitions []string
}

func describeArchive(t *testing.T, db *sdk.Driver) archiveState {
	t.Helper()
	state := archiveState{topic: succeed(db.Topic().Describe(t.Context(), lookedTopic))(t)}
	for _, p := range describePartitions(t.Context(), t, db, lookedTopic, lookedConsumer) {
		state.partitions = append(state.partitions, fmt.Sprintf("%d is committed to %d and read by %q", p.ID, p.Committed, p.Reader))
	}
	return state
}

func wantArchiveUntouched(t *testing.T, db *sdk.Driver, before archiveState) {
	t.Helper()
	if now := describeArchive(t, db); !reflect.DeepEqual(now, before) {
		t.Errorf("the other application had\n%+v\nand now has\n%+v", before, now)
	}
}
