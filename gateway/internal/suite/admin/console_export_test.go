package admin_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"slices"
	"testing"

	"sqsgate/codec"
	"sqsgate/gateway/console"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestConsoleExportFailsForATruncatedMessage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, err := w.Write(make([]byte, operator.MaxBodyLimit+1))
		testcheck.Must(t, err)
		testcheck.Must(t, w.Close())
		large := codec.Record{Data: compressed.Bytes(), Codec: 2}

		s.CreateQueue("early", nil)
		s.WriteRecords("/local/early", 0, "shop", large)
		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusConflict, "/ui/queues/early/messages.jsonl", "The export would be incomplete", "before you delete it")

		// After the first page, the download has begun, so only a broken connection can fail it.
		s.CreateQueue("late", nil)
		records := slices.Repeat([]codec.Record{{Data: []byte("x"), Codec: 1}}, operator.MaxMessageLimit)
		s.WriteRecords("/local/late", 0, "shop", append(records, large)...)
		defer func() {
			if err, _ := recover().(error); !errors.Is(err, http.ErrAbortHandler) {
				t.Errorf("the download has ended with %v, want an abort", err)
			}
		}()
		v.WantPage(http.StatusOK, "/ui/queues/late/messages.jsonl")
	})
}
