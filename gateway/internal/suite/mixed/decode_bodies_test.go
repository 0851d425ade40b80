package mixed_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const lz4Codec = 10001

// zstdRecord compresses data as a stream, which declares a large window and no size.
func zstdRecord(tb testing.TB, data []byte) codec.Record {
	tb.Helper()
	var out bytes.Buffer
	w, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1))
	testcheck.Must(tb, err)
	_, err = w.Write(data)
	testcheck.Must(tb, err)
	testcheck.Must(tb, w.Close())
	return codec.Record{Codec: codec.Zstd, Data: out.Bytes()}
}

func lz4Record(t *testing.T, number int32, data []byte) codec.Record {
	t.Helper()
	var out bytes.Buffer
	w := lz4.NewWriter(&out)
	testcheck.Must(t, w.Apply(lz4.BlockSizeOption(lz4.Block64Kb)))
	_, err := w.Write(data)
	testcheck.Must(t, err)
	testcheck.Must(t, w.Close())
	return codec.Record{Codec: number, Data: out.Bytes()}
}

// form is how a message arrives.
type form struct{ encoding, body string }

func encodedForm(encoding string, data []byte) form {
	return form{encoding, base64.StdEncoding.EncodeToString(data)}
}

func wantForms(t *testing.T, messages []object, want ...form) {
	t.Helper()
	if len(messages) != len(want) {
		t.Fatalf("received %d messages, want %d", len(messages), len(want))
	}

	for i, m := range messages {
		got := form{teststack.Text(teststack.Nested(m, "Attributes")["BodyEncoding"]), teststack.Text(m["Body"])}
		if got != want[i] {
			t.Errorf("message %d arrived as %.60q, want %.60q", i, got, want[i])
		}
		if m["MD5OfBody"] != codec.BodyMD5([]byte(got.body)) {
			t.Errorf("the MD5OfBody of message %d does not cover its body", i)
		}
	}
}

func TestDecodedBodies(t *testing.T) {
	t.Parallel()
	text := []byte(`{"city":"Zürich"}`)
	largest := bytes.Repeat([]byte("x"), api.MaxMessageBytes)
	bomb := zstdRecord(t, slices.Concat(largest, text[:1]))
	empty := teststack.GzipRecord(t, nil).Data
	padded := codec.Record{Codec: codec.Gzip, Data: bytes.Repeat(empty, 2*api.MaxMessageBytes/len(empty))}
	unnamed := lz4Record(t, lz4Codec+1, text)
	enveloped, err := codec.Encode(&codec.Message{Body: text, Attributes: []codec.Attribute{{Name: "a", DataType: "String", Value: largest[:5000]}}})
	testcheck.Must(t, err)

	cases := []struct {
		record codec.Record
		want   form
	}{
		{teststack.TextRecord("plain"), form{body: "plain"}},
		{enveloped, form{body: string(text)}},
		{teststack.GzipRecord(t, text), form{body: string(text)}},
		{zstdRecord(t, text), form{body: string(text)}},
		{lz4Record(t, lz4Codec, text), form{body: string(text)}},
		{codec.Record{Codec: codec.Lzop, Data: make([]byte, 4)}, form{}},
		{codec.Record{Codec: codec.Zstd}, form{}},
		{zstdRecord(t, []byte{0, 0xff}), form{"base64", "AP8="}},
		{zstdRecord(t, largest), form{body: string(largest)}},
		{bomb, encodedForm("zstd", bomb.Data)},
		{padded, encodedForm("gzip", padded.Data)},
		{codec.Record{Codec: codec.Gzip, Data: text}, encodedForm("gzip", text)},
		{unnamed, encodedForm("10002", unnamed.Data)},
	}

	names, err := codec.NewEncodings(map[int32]string{lz4Codec: "lz4"})
	testcheck.Must(t, err)
	registry := prometheus.NewRegistry()
	configure := func(o *gateway.Options) { o.Encodings, o.Registerer = names, registry }
	teststack.Run(t, teststack.Options{Gateway: configure}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("events", object{"YdbDecodeBodies": "true"})
		var want []form
		for _, c := range cases {
			s.WriteRecords("/local/events", 0, "", c.record)
			want = append(want, c.want)
		}
		wantForms(t, append(receiveAll(s, queue), receiveAll(s, queue)...), want...)
		wantUndecoded(t, registry, map[string]float64{"too_large": 2, "corrupt": 1, "unknown_codec": 1})
	})
}

func TestDecodeBodiesCanChangeAndStoresNothing(t *testing.T) {
	t.Parallel()
	text := eventText(200 << 10)
	record := zstdRecord(t, text)
	decoded := form{body: string(text)}
	stored := encodedForm("zstd", record.Data)

	// With a read quota, a delivered body stays in the cache, where a decoder could damage it.
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.ReadQuota = true }}, func(t *testing.T, s *teststack.Stack) {
		dead := s.CreateQueue("dead", nil)
		queue := s.CreateQueue("events", object{"RedrivePolicy": teststack.RedrivePolicy("dead", 4)})
		s.WriteRecords("/local/events", 0, "", record)
		again := object{"VisibilityTimeout": 0}
		wantForms(t, s.Receive(queue, again), stored)

		for _, step := range []struct {
			value string
			want  form
		}{{"True", decoded}, {"false", stored}, {"true", decoded}} {
			s.Call("SetQueueAttributes", teststack.SetAttributesParams("events", object{"YdbDecodeBodies": step.value}))
			wantForms(t, s.Receive(queue, again), step.want)
		}

		wantForms(t, s.Receive(queue, again))
		wantForms(t, s.Receive(dead, nil), stored)
	})
}

// quotes returns compressed records of one group whose bodies grow sixfold in a response, and their forms.
func quotes(t *testing.T, count, size int) (records []codec.Record, forms []form) {
	t.Helper()
	for i := range count {
		body := fmt.Sprint(i) + strings.Repeat(`"`, size)
		record := teststack.GzipRecord(t, []byte(body))
		record.Metadata = []codec.Item{item("__key", "g")}
		records = append(records, record)
		forms = append(forms, form{body: body})
	}
	return records, forms
}

// wantBatches receives and deletes messages in batches of the given lengths. Each must be received for the first time.
func wantBatches(t *testing.T, s *teststack.Stack, queue string, lengths []int, want []form) {
	t.Helper()
	for _, length := range lengths {
		got := receiveAll(s, queue)
		wantForms(t, got, want[:length]...)
		want = want[length:]

		if counts := attributeOfEach(got, "ApproximateReceiveCount"); !slices.Equal(counts, slices.Repeat([]string{"1"}, length)) {
			t.Errorf("the receive counts are %q, want only 1", counts)
		}
		for _, m := range got {
			s.Call("DeleteMessage", object{"QueueUrl": queue, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
}

// If the decompressed messages do not fit into a response, the receive of the excess is undone. A retry with the same
// ReceiveRequestAttemptId then counts as a new receive.
func TestDecodedResponseKeepsItsLimits(t *testing.T) {
	t.Parallel()
	records, forms := quotes(t, 7, 100<<10)
	for name, limit := range map[string]func(*consumer.Options){
		"size":   func(o *consumer.Options) { o.MaxResponseBytes = 2 << 20 },
		"memory": func(o *consumer.Options) { o.MaxReceivedBytes = 1 << 20 },
	} {
		for _, suffix := range []string{"", ".fifo"} {
			t.Run(name+suffix, func(t *testing.T) {
				teststack.Run(t, teststack.Options{Consumer: limit}, func(t *testing.T, s *teststack.Stack) {
					queue, dead := s.CreateWithDeadLetters(suffix, 1)
					s.Call("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": object{"YdbDecodeBodies": "true"}})
					s.WriteRecords("/local/jobs"+suffix, 0, "", records...)

					wantBatches(t, s, queue, []int{3, 3, 1, 0}, forms)
					s.WantVisible(dead, 0)
				})
			})
		}
	}
}

// A slow journal lets a short visibility timeout end before the receive of a message could be undone.
func TestShortVisibilityTimeoutDeadLettersNoUnseenMessage(t *testing.T) {
	t.Parallel()
	records, forms := quotes(t, 7, 100<<10)
	for _, timeout := range []int{0, 1} {
		teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.MaxResponseBytes = 2 << 20 }}, func(t *testing.T, s *teststack.Stack) {
			queue, _ := s.CreateWithDeadLetters("", 1)
			s.Call("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": object{"YdbDecodeBodies": "true"}})
			s.WriteRecords("/local/jobs", 0, "", records...)

			defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient); request.GetWriteRequest() != nil {
					return topicd.Fault{Delay: 1500 * time.Millisecond}
				}
				return topicd.Fault{}
			})()

			batches := make([][]object, len(records))
			var workers sync.WaitGroup
			for i := range batches {
				workers.Go(func() { batches[i] = s.Receive(queue, object{"VisibilityTimeout": timeout, "WaitTimeSeconds": 20}) })
				testcheck.Elapse(1200 * time.Millisecond)
			}
			workers.Wait()

			got := slices.Concat(batches...)
			slices.SortFunc(got, func(a, b object) int { return strings.Compare(teststack.Text(a["Body"]), teststack.Text(b["Body"])) })
			wantForms(t, got, forms...)
		})
	}
}

func TestOnlyAShortVisibilityTimeoutLimitsADecodingReceive(t *testing.T) {
	t.Parallel()
	records, _ := quotes(t, 3, 1)
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for i, c := range []struct {
			decodes, timeout string
			deadLetters      bool
			want             int
		}{{"true", "4", true, 1}, {"true", "5", true, 3}, {"false", "0", true, 3}, {"true", "0", false, 3}} {
			name := fmt.Sprint("events", i)
			attributes := object{"YdbDecodeBodies": c.decodes, "VisibilityTimeout": c.timeout}
			if c.deadLetters {
				s.CreateQueue(name+"-dead", nil)
				attributes["RedrivePolicy"] = teststack.RedrivePolicy(name+"-dead", 5)
			}
			queue := s.CreateQueue(name, attributes)
			s.WriteRecords("/local/"+name, 0, "", records...)
			if got := s.Receive(queue, nil); len(got) != c.want {
				t.Errorf("%+v: received %d messages", c, len(got))
			}
		}
	})
}

func TestMessageIsNotDeliveredAsStoredForLackOfMemory(t *testing.T) {
	t.Parallel()
	records, _ := quotes(t, 1, 100<<10)
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.MaxReceivedBytes = 1 }}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("events", object{"YdbDecodeBodies": "true"})
		s.WriteRecords("/local/events", 0, "", records...)
		s.WantError("ReceiveMessage", object{"QueueUrl": queue, "WaitTimeSeconds": 5}, 503, "ServiceUnavailable")

		s.Call("SetQueueAttributes", teststack.SetAttributesParams("events", object{"YdbDecodeBodies": "false"}))
		wantBatches(t, s, queue, []int{1}, []form{encodedForm("gzip", records[0].Data)})
	})
}

func TestMessageThatFitsOnlyAsStoredArrivesAsStored(t *testing.T) {
	t.Parallel()
	records, _ := quotes(t, 1, 200<<10)
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.MaxResponseBytes = 1 << 20 }}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("events", object{"YdbDecodeBodies": "true"})
		s.WriteRecords("/local/events", 0, "", records...)
		wantBatches(t, s, queue, []int{1}, []form{encodedForm("gzip", records[0].Data)})
	})
}

func TestForwardedReceiveIsDecodedAndFitted(t *testing.T) {
	t.Parallel()
	records, forms := quotes(t, 3, api.MaxMessageBytes-1)
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		f.All[0].CreateQueue("events.fifo", object{"FifoQueue": "true", "YdbDecodeBodies": "true"})
		owner, others := f.Owner("events.fifo")
		owner.WriteRecords("/local/events.fifo", 0, "", records...)
		wantBatches(t, others[0].Stack, "events.fifo", []int{2, 1, 0}, forms)
	})
}

func wantUndecoded(t *testing.T, registry prometheus.Gatherer, want map[string]float64) {
	t.Helper()
	families, err := registry.Gather()
	testcheck.Must(t, err)

	got := make(map[string]float64)
	for _, family := range families {
		if family.GetName() != "sqsgate_gateway_undecoded_bodies_total" {
			continue
		}
		for _, m := range family.GetMetric() {
			got[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("the counts of undecoded bodies are %v, want %v", got, want)
	}
}
