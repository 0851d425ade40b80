package mixed_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// eventText returns JSON events of exactly the given size, which zstd compresses about as well as real ones.
func eventText(size int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	statuses := []string{"created", "paid", "packed", "shipped", "returned"}

	var text []byte
	for len(text) < size {
		text = fmt.Appendf(text, `{"order":%d,"customer":"customer-%d","status":%q,"currency":"EUR","cents":%d}`+"\n",
			random.IntN(1e7), random.IntN(1e4), statuses[random.IntN(len(statuses))], random.IntN(1e5))
	}
	return text[:size]
}

// BenchmarkReceiveDecoded receives and deletes the same text in batches of ten, stored with and without compression. It
// covers the whole process without TCP, from the topic server's store on. The metric is CPU time, because the
// readahead works in the background.
func BenchmarkReceiveDecoded(b *testing.B) {
	for _, size := range []int{1 << 10, 200 << 10} {
		text := eventText(size)
		for _, c := range []struct {
			name, decodes string
			record        codec.Record
		}{
			{"raw", "false", codec.Record{Codec: codec.Raw, Data: text}},
			{"raw-with-attribute", "true", codec.Record{Codec: codec.Raw, Data: text}},
			{"zstd-decoded", "true", zstdRecord(b, text)},
		} {
			b.Run(fmt.Sprintf("%dKiB/%s", size>>10, c.name), func(b *testing.B) {
				s := teststack.Serve(b, teststack.Options{})
				s.CreateQueue("events", object{"YdbDecodeBodies": c.decodes, "YdbMaxActivePartitions": "1"})
				for batch := range slices.Chunk(slices.Repeat([]codec.Record{c.record}, b.N), (4<<20)/size) {
					s.WriteRecords("/local/events", 0, "", batch...)
				}

				var response bytes.Buffer
				b.ReportAllocs()
				b.ResetTimer()
				before := processCPU(b)
				for done := 0; done < b.N; {
					done += receiveAndDelete(s, &response)
				}
				b.ReportMetric(float64((processCPU(b)-before).Nanoseconds())/float64(b.N), "cpu-ns/op")
			})
		}
	}
}

// receiveAndDelete processes one batch without parsing its bodies, and returns its length.
func receiveAndDelete(s *teststack.Stack, response *bytes.Buffer) int {
	const queue = `"QueueUrl":"events"`
	r := httptest.NewRequestWithContext(s.T.Context(), http.MethodPost, "http://127.0.0.1:9324/",
		strings.NewReader(`{`+queue+`,"MaxNumberOfMessages":10,"WaitTimeSeconds":20}`))
	r.Header.Set("X-Amz-Target", "AmazonSQS.ReceiveMessage")
	response.Reset()
	s.Handler.ServeHTTP(&httptest.ResponseRecorder{Body: response}, r)

	var entries []object
	for _, rest := range bytes.Split(response.Bytes(), []byte(`ReceiptHandle":"`))[1:] {
		handle, _, _ := bytes.Cut(rest, []byte(`"`))
		entries = append(entries, object{"Id": fmt.Sprint(len(entries)), "ReceiptHandle": string(handle)})
	}

	list, err := json.Marshal(entries)
	testcheck.Must(s.T, err)
	s.CallRaw("DeleteMessageBatch", queue+`,"Entries":`+string(list)) // This fails if the receive has found nothing.
	return len(entries)
}

func processCPU(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
