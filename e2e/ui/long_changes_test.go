package ui

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// browseWithHeldPost returns a browser whose nth POST takes effect at once, but gets its response only when respond has
// returned. It gets none if respond returns false.
func browseWithHeldPost(t *testing.T, current *atomic.Pointer[server], n int64, respond func() bool) *browser {
	var posts atomic.Int64
	forward := forwardTo(current)
	b := newBrowser(t, "http://127.0.0.1"+listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || posts.Add(1) != n {
			forward.ServeHTTP(w, r)
			return
		}

		response := httptest.NewRecorder()
		forward.ServeHTTP(response, r)
		if !respond() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w) // The browser notices a failure.
	})))
	b.allow("502")
	return b
}

func TestChangeCountsAcrossARestart(t *testing.T) {
	t.Parallel()
	data := storage(t)
	s := serve(t, data...)
	s.create("q", nil)
	s.fill("q", 1500)
	var current atomic.Pointer[server]
	current.Store(s)
	b := browseWithHeldPost(t, &current, 2, func() bool {
		s.kill()
		return false
	})
	b.open(200, "/ui/queues/q/messages/delete?contains=ORD")
	b.see("#change button", "Delete 1,500 messages")
	b.click("#change button")
	b.see("#change [role=status]", "Deleted 1,000 of 1,500 messages.")
	b.see("#change", "You can safely continue.")
	b.inspect("interrupted")
	b.staysAfter(func() { b.click(".crumb") })

	current.Store(serve(t, data...))
	b.click("#change button")
	b.see(".note[role=status]", "Deleted at least 1,000 messages. An interrupted request, or somebody else, had already changed 500 messages.")
	current.Load().has("q", `"ApproximateNumberOfMessages":"0"`)
}

func TestStopAfterALostResponseIsNoSuccess(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.fill("q", 1500)
	var current atomic.Pointer[server]
	current.Store(s)
	b := browseWithHeldPost(t, &current, 2, func() bool { return false })
	b.open(200, "/ui/queues/q/messages/delete?contains=ORD")
	b.see("#change button", "Delete 1,500 messages")
	b.click("#change button")
	b.see("#change", "You can safely continue.")
	b.follow(200, "[name=stop]")
	b.see(".warn[role=status]", "Deleted at least 1,000 of 1,500 messages. The outcome of a request is unknown, so up to 500 messages may be left.")

	// The form arrives with the last step of the count, and the problem with the first.
	s.fill("q", 500)
	s.call("PurgeQueue", object{"QueueUrl": "q"})
	b.open(200, "/ui/queues/q/messages/replay")
	b.see("#change button", "Replay 2,000 messages")
	b.fill("#change", "rate", "abc")
	b.follow(400, "#change button")
	b.problem("#change", "rate", "Enter a whole number")
}

func TestStopReportsTheStepInFlight(t *testing.T) {
	t.Parallel()
	s := serve(t, append(storage(t), "--topicd-write-quota=enforce")...)
	s.create("q", nil)
	s.create("slow", object{"YdbPartitionWriteSpeedBytes": "65536", "YdbMaxActivePartitions": "1"}) // Two steps cannot move all messages.
	s.fill("q", 4000)
	var current atomic.Pointer[server]
	current.Store(s)
	inFlight, stopped := make(chan struct{}), make(chan struct{})
	b := browseWithHeldPost(t, &current, 2, func() bool {
		close(inFlight)
		select {
		case <-stopped:
		case <-t.Context().Done():
		}
		return true
	})
	b.open(200, "/ui/queues/q/messages/redrive?contains=ORD")
	b.see("#change button:disabled", "Choose a destination")
	if got := b.text("#change .warn"); !strings.Contains(got, "4,000 of the 4,000 messages") {
		t.Errorf("the warning is %q, want its numbers written as on the button", got)
	}
	b.fill("#change", "to", "slow")
	b.see("#change button", "Redrive 4,000 messages")
	b.click("#change button")
	select {
	case <-inFlight:
	case <-time.After(patience):
		t.Fatal("the change has not continued")
	}
	b.await(`document.activeElement.name === "stop"`)
	b.click("#change .buttons :last-child")
	close(stopped)

	b.see(".note[role=status]", "Moved ")
	var moved, left int
	notice := b.text(".warn[role=status]")
	_, err := fmt.Sscanf(strings.ReplaceAll(notice, ",", ""), "Moved %d of 4000 messages. The change was stopped with %d messages left.", &moved, &left)
	if err != nil || moved+left != 4000 {
		t.Fatalf("the notice after Stop is %q", notice)
	}
	s.has("slow", fmt.Sprintf(`"ApproximateNumberOfMessages":"%d"`, moved))
	s.has("q", fmt.Sprintf(`"ApproximateNumberOfMessages":"%d"`, 4000-moved))
}

func TestExportSaysWhyItCannotBeComplete(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.fill("q", 1500)
	s.send("q", "ORD-last")
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, _ = w.Write(make([]byte, 3<<20)) // A buffer cannot fail.
	_ = w.Close()
	s.writeEncoded("q", "gzip", codecGzip, compressed.String())

	b := s.browse()
	b.open(200, "/ui/queues/q/messages")
	b.click("#messages .bar .button")
	b.see("#change", "exceeds 2 MiB of body")
	b.follow(200, "#change .button")
	b.see(".message[open]", "of 3 MiB")

	b.open(200, "/ui/queues/q/messages?contains=ORD&newest=true")
	b.follow(200, "#messages .bar .button")
	b.see("#count", "The selection has 1,501 messages.")
	b.inspect("export")
	download, err := http.NewRequest(http.MethodGet, b.link("#change .primary"), nil)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(s.do(download)), "\n")
	if len(lines) != 1501 || !strings.Contains(lines[0], "ORD-last") {
		t.Errorf("the export has %d lines, and begins with %s", len(lines), lines[0])
	}
}
