package mixed_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

// put writes records one after another, as a Topic API client.
func put(s *teststack.Stack, topic string, records ...codec.Record) {
	s.T.Helper()
	for i := range records {
		res := s.Pool.Write(s.T.Context(), partition.Topic{Path: topic}, []partition.Message{{Record: records[i]}})
		testcheck.Must(s.T, res[0].Err)
	}
}

// A message is delivered whole up to the response size limit, and a larger one does not block
// the others. This holds in process and over gRPC, up to the largest request that YDB accepts.
func TestLargeMessages(t *testing.T) {
	testsize.Large(t)
	for name, remote := range map[string]bool{"in the process": false, "over gRPC": true} {
		t.Run(name, func(t *testing.T) {
			s := teststack.Serve(t, teststack.Options{Remote: remote})
			q := s.CreateQueue("orders", object{"YdbMaxActivePartitions": "1"})
			huge := 20 << 20
			if remote {
				huge = 63_900_000
			}
			const whole = 12<<20 - 8<<10 // its base64 is just below 16 MiB
			put(s, "/local/orders",
				codec.Record{Codec: codec.Gzip, Data: bytes.Repeat([]byte("z"), whole)},
				codec.Record{Codec: codec.Raw, Data: bytes.Repeat([]byte("t"), 16<<20-16<<10)},
				codec.Record{Codec: codec.Raw, Data: []byte("small")},
				codec.Record{Codec: codec.Zstd, Data: bytes.Repeat([]byte("z"), 12<<20)},
				codec.Record{Codec: codec.Raw, Data: bytes.Repeat([]byte("t"), huge)},
				codec.Record{Codec: codec.Raw, Data: []byte("last")},
			)
			var got []string
			for len(got) < 4 {
				messages := s.Receive(q, object{"WaitTimeSeconds": 20}) // 140 MB are written and read
				if len(messages) == 0 {
					t.Fatalf("%d messages came, want 4", len(got))
				}
				for _, m := range messages {
					body := teststack.Text(m["Body"])
					if teststack.Nested(m, "Attributes")["BodyEncoding"] == "gzip" {
						data, err := base64.StdEncoding.DecodeString(body)
						testcheck.Must(t, err)
						body = string(data)
					}
					if m["MD5OfBody"] != codec.BodyMD5([]byte(teststack.Text(m["Body"]))) {
						t.Errorf("digest of a body of %d bytes is wrong", len(body))
					}
					got = append(got, body)
					s.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": m["ReceiptHandle"]})
				}
			}
			for i, want := range []string{strings.Repeat("z", whole), strings.Repeat("t", 16<<20-16<<10), "small", "last"} {
				if got[i] != want {
					t.Errorf("body %d has %d bytes %.10q, want %d", i, len(got[i]), got[i], len(want))
				}
			}
		})
	}
}

// The limit applies to the encoded size, including escapes, in both protocols.
func TestResponsesStayWithinTheirLimit(t *testing.T) {
	t.Parallel()
	const limit = 256 << 10
	p := teststack.Options{Consumer: func(o *consumer.Options) { o.MaxResponseBytes = limit }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("orders", nil)
		fill := func() {
			for _, unit := range []string{`"`, "&", "\r", "<", "\\", "\n", "é", "x", "\x00"} {
				for range 3 {
					put(s, "/local/orders", codec.Record{Codec: codec.Raw, Data: bytes.Repeat([]byte(unit), 40000/len(unit))})
				}
			}
		}
		ask := object{"QueueUrl": q, "MaxNumberOfMessages": 10, "MessageSystemAttributeNames": []string{"All"}, "MessageAttributeNames": []string{"All"}}
		fill()
		for total := 0; total < 27; {
			got, err := s.Do(t.Context(), s.Request("ReceiveMessage", ask))
			testcheck.Must(t, err)
			var response struct{ Messages []json.RawMessage }
			testcheck.Must(t, json.Unmarshal(got.Body, &response))
			if len(response.Messages) == 0 || len(got.Body) > limit {
				t.Fatalf("%d messages in an answer of %d bytes, after %d", len(response.Messages), len(got.Body), total)
			}
			total += len(response.Messages)
		}
		fill()
		for total := 0; total < 27; {
			got := s.CallQuery("/000000000000/orders", url.Values{
				"Action": {"ReceiveMessage"}, "MaxNumberOfMessages": {"10"}, "AttributeName": {"All"}, "MessageAttributeName": {"All"},
			})
			n := bytes.Count(got.Body, []byte("<Message>"))
			if n == 0 || len(got.Body) > limit {
				t.Fatalf("%d messages in an answer of %d bytes, after %d", n, len(got.Body), total)
			}
			total += n
		}
	})
}
