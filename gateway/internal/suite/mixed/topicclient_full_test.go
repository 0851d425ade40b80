package mixed_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func TestLibraryWaitsForDiskSpace(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Log: new(testcheck.Log), Server: func(o *topicd.Options) {
		o.MemoryBytes = config.MinInMemoryBytes
		o.State = teststack.StateRoot
	}}
	runLibrary(t, opts, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		testcheck.Must(t, l.writer.Write(t.Context(), event("a", "0")))
		filler := l.CreateQueue("filler", object{})
		large := object{"QueueUrl": filler, "MessageBody": strings.Repeat("x", 1<<20)}
		for range config.MinInMemoryBytes >> 20 {
			if !l.Succeeds("SendMessage", large, http.StatusServiceUnavailable) {
				break
			}
		}

		want := []string{"0"}
		for n := 1; n <= 5; n++ {
			want = append(want, fmt.Sprint(n))
			testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("a", want[n]), nil))
			testcheck.Elapse(10 * time.Second)
		}
		wantError(t, l.writer.Flush(l.within(time.Second)), context.DeadlineExceeded)

		other := l.openWriter(topicclient.WriterOptions{})
		err := other.Write(l.within(5*time.Second), event("b", "refused"))
		if !strings.Contains(fmt.Sprint(err), "Disk is full") {
			t.Errorf("got %v, want an error that names the full disk", err)
		}
		testcheck.Must(t, other.Close(l.within(5*time.Second)))

		l.Call("DeleteQueue", object{"QueueUrl": filler})
		testcheck.Must(t, l.writer.Flush(l.within(time.Minute)))
		l.wantByGroup(map[string][]string{"a": want})
	})
}
