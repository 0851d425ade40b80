//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

// TestOversize checks that a Topic API message too large for any response is never lost, even across a kill.
// With a redrive policy it is written once to the dead-letter queue, which holds it. Without one, its own queue holds it, and
// its FIFO group waits.
func TestOversize(t *testing.T) {
	const size = 7 << 20 // with base64 more than the limit
	oversized := make([]byte, size)
	if _, err := io.ReadFull(rand.NewChaCha8([32]byte{}), oversized); err != nil {
		t.Fatal(err)
	}
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		a, db := d.Actions(t, jsonProtocol), d.YDB(t)
		fast := attributes{"YdbPartitionWriteSpeedBytes": fmt.Sprint(50 << 20)}
		var queues, dead []*Queue
		for _, suffix := range []string{"", ".fifo"} {
			letters := a.Create(t, "dead"+suffix, fast)
			policy := attributes{"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":"5"}`, *letters.arn())}
			dead = append(dead, letters)
			queues = append(queues, a.Create(t, "with-policy"+suffix, fast, policy), a.Create(t, "without"+suffix, fast))
		}
		held := map[*Queue]types.Message{}
		for _, q := range queues {
			writeStored(t, db, queueName(q), "writer", coding{codec: topictypes.CodecZstd, bodies: []storedBody{
				{stored: []byte("before")}, {stored: oversized}, {stored: []byte("behind")}, {stored: []byte("last")},
			}}, func(int) map[string][]byte { return map[string][]byte{"__key": []byte("g")} })
			held[q] = q.ReceiveOne(visibleAfter(600))
		}
		d.Kill()
		d.Start()

		for i, q := range queues {
			want, left := []string{"before", "behind", "last"}, [3]string{"0", "0", "0"}
			if withoutPolicy := i%2 == 1; withoutPolicy && q.isFIFO() {
				want, left = want[:1], [3]string{"2", "1", "0"}
			} else if withoutPolicy {
				left = [3]string{"0", "1", "0"}
			}

			got := []string{storedText(t, held[q])}
			q.Delete(held[q])
			for len(got) < len(want) {
				m := q.ReceiveOne()
				got = append(got, storedText(t, m))
				q.Delete(m)
			}
			if !q.isFIFO() {
				slices.Sort(got)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: received %q", queueName(q), got)
			}
			q.WantNone(1)
			testcheck.Eventually(t, 20*time.Second, fmt.Sprint("the counts are ", left), func() bool { return q.Counts() == left })
		}
		for _, q := range dead {
			q.WantNone(1)
			wantOnly(t, d.YDB(t), queueName(q), oversized)
		}
		metrics := d.metrics(t)
		for _, outcome := range []string{"dead_letter", "held"} {
			if !strings.Contains(metrics, `sqsgate_consumer_oversized_messages_total{outcome="`+outcome+`"}`) {
				t.Errorf("nothing is counted as %s", outcome)
			}
		}
	}, "--receive-max-response-bytes", "8MiB")
}

// storedText returns the data that a message's body encodes.
func storedText(t *testing.T, m types.Message) string {
	t.Helper()
	b, err := base64.StdEncoding.DecodeString(aws.ToString(m.Body))
	if err != nil || m.Attributes["BodyEncoding"] != "zstd" {
		t.Errorf("received %q, %v, as %q", abbreviate(aws.ToString(m.Body)), err, m.Attributes["BodyEncoding"])
	}
	return string(b)
}

// wantOnly checks that a topic holds exactly one message, with the given data.
func wantOnly(t *testing.T, db *ydb.Driver, topic string, want []byte) {
	t.Helper()
	r := openReader(t, db, topic, "rescue", topicoptions.WithReaderBufferSizeBytes(64<<20),
		topicoptions.WithAddDecoder(topictypes.CodecZstd, func(r io.Reader) (io.Reader, error) { return r, nil }))
	ctx, cancel := context.WithTimeout(t.Context(), topicTimeout)
	defer cancel()
	m, err := r.ReadMessage(ctx)
	if err != nil {
		t.Fatalf("reading %s: %v", topic, err)
	}
	data, err := io.ReadAll(m)
	if err != nil || !bytes.Equal(data, want) || string(m.Metadata["__key"]) != "g" {
		t.Errorf("%s has %d bytes of group %q, %v; want %d", topic, len(data), m.Metadata["__key"], err, len(want))
	}
	call, stop := context.WithTimeout(ctx, time.Second)
	defer stop()
	if more, err := r.ReadMessage(call); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%s has another message: %v, %v", topic, more, err)
	}
}

// metrics returns the gateway's metrics.
func (d *Deployment) metrics(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, admin := range d.admins() {
		resp, err := http.Get("http://" + admin + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(&all, resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return all.String()
}
