package gateway_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// valuesOf returns the values of the inputs that have a name.
func valuesOf(page, name string) (values []string) {
	for _, match := range regexp.MustCompile(`name="`+name+`" value="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		values = append(values, html.UnescapeString(match[1]))
	}
	return values
}

var nextStep = regexp.MustCompile(`id="more" hx-get="\./([^"]*)"`)

// steps gets a page and the further steps of its search, and returns their HTML.
func (v *visitor) steps(path string) string {
	v.t.Helper()
	var all strings.Builder
	for range 100 {
		page := v.see(http.StatusOK, path)
		all.WriteString(page)
		more := nextStep.FindStringSubmatch(page)
		if more == nil {
			break
		}
		path = "/ui/" + html.UnescapeString(more[1])
	}
	return all.String()
}

// confirm counts a selection and confirms its change. It returns the path that this leads to.
func (v *visitor) confirm(path string) string {
	v.t.Helper()
	return v.confirmCounted(path, v.steps(path))
}

func (v *visitor) confirmCounted(path, counted string) string {
	v.t.Helper()
	return v.post(path, "do", "change", "positions", strings.Join(valuesOf(counted, "positions"), " "))
}

// pinned returns the path of a confirmation with fixed times.
func (v *visitor) pinned(path string) string {
	v.t.Helper()
	return v.location(path, v.request(http.StatusFound, path, nil))
}

func (s *stack) sendBodies(url string, bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		s.call("SendMessage", object{"QueueUrl": url, "MessageBody": body})
	}
}

func TestConsoleChangesOnlyWhatItHasCounted(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		u := s.create("q", nil)
		s.sendBodies(u, "1", "2", "3", "4")
		s.messages(u, object{"MaxNumberOfMessages": 3, "VisibilityTimeout": 5})
		v := s.visit(console.Options{})
		path := v.pinned("/ui/queues/q/messages/delete?state=visible")
		counted := v.steps(path)
		if text := pageText(counted); !strings.Contains(text, "Delete 1 message") || !strings.Contains(text, "can be replayed until") {
			t.Errorf("the confirmation is %s", text)
		}
		testcheck.Elapse(6 * time.Second)
		rejected := v.request(http.StatusBadRequest, path, url.Values{"do": {"change"}, "csrf": {v.csrf()}})
		if text := pageText(rejected.Body.String()); !strings.Contains(text, "No message was confirmed") {
			t.Errorf("a form without positions gets %s", text)
		}
		v.see(http.StatusOK, v.confirmCounted(path, counted), "Deleted 1 message.")
		if left := slices.Sorted(slices.Values(s.drain(u))); !slices.Equal(left, []string{"1", "2", "3"}) {
			t.Errorf("the queue has %q left", left)
		}
	})
}

func TestConsoleChangesTickedRows(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		u := s.create("q", nil)
		s.sendBodies(u, "first", "second", "third", "fourth")
		v := s.visit(console.Options{})
		rows := valuesOf(v.see(http.StatusOK, "/ui/queues/q/messages"), "row")
		ticked := "/ui/queues/q/messages/delete?" + url.Values{"ticked": {"rows"}, "row": {rows[2], rows[0]}}.Encode()
		v.see(http.StatusBadRequest, "/ui/queues/q/messages/delete?ticked=rows", "No message is ticked")
		v.see(http.StatusBadRequest, ticked+"&row=x", "is damaged")
		v.see(http.StatusOK, ticked, "visible first visible third The selection has 2 messages")

		taken := s.messages(u, object{"MaxNumberOfMessages": 1})[0]
		s.call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": taken["ReceiptHandle"]})
		v.see(http.StatusOK, ticked, "visible third The selection has 1 message. The other ticked messages are no longer in the queue.")
		v.see(http.StatusOK, v.confirm(ticked), "Deleted 1 message.")
		s.wantBodies("q", "second", "fourth")

		s.call("DeleteQueue", object{"QueueUrl": u})
		s.sendBodies(s.create("q", nil), "first", "second", "third")
		v.see(http.StatusOK, ticked, "No message matches")
	})
}

func TestConsoleCountsAndHighlightsMatches(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		var records []codec.Record
		for i := range 60 {
			body := fmt.Sprintf(`{"padding":%q,"kind":"<%d>"}`, strings.Repeat("é", 200), i%2)
			records = append(records, codec.Record{Codec: codec.Raw, Data: []byte(body)})
		}
		s.write("/local/q", 0, "writer", records...)
		v := s.visit(console.Options{})
		first := v.see(http.StatusOK, "/ui/queues/q/messages?contains=%3C1%3E", "25 messages matched so far, with about 9 left to search.", `…éé`)
		if got := strings.Count(first, "<mark>&lt;1&gt;</mark>"); got != 3*25 { // the preview, JSON and text
			t.Errorf("the page has %d highlighted matches", got)
		}
		next := v.attribute("/ui/queues/q/messages?contains=%3C1%3E", `rel="next" href`)
		v.see(http.StatusOK, "/ui/"+strings.TrimPrefix(next, "./"), "30 messages matched.")
		v.see(http.StatusOK, "/ui/queues/q/messages/0/1", "Times in UTC", "0 s ago (2000-01-01 00:00:00)")
		v.see(http.StatusOK, "/ui/queues/q/messages?until=2000-01-01+00:00:00", "25 messages matched so far")
	})
}

func TestConsoleExportEscapesControlCharacters(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.sendBodies(s.create("q", nil), "a\u009b\u202eb")
		if lines := s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q/messages.jsonl"); !strings.Contains(lines, `a\u009b\u202eb`) {
			t.Errorf("the export is %q", lines)
		}
	})
}

func TestConsoleOffersTheQueuesThatCanTakeTheMessages(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		s.sendBodies(s.create("q", nil), "m")
		s.create("other", nil)
		s.create("ordered.fifo", object{"FifoQueue": "true"})
		v := s.visit(console.Options{})
		v.see(http.StatusOK, v.pinned("/ui/queues/q/messages/redrive?contains=m"), "Destination each message's source queue other Redrive 1 message")
		v.see(http.StatusOK, "/ui/queues/q/messages/purge", "UTC cannot be replayed afterwards. The others can be replayed until 1 d after their arrival, unless")
	})
}

// The selection takes several steps to count, so the response to the failed form does not have the new form.
func TestConsoleKeepsTheDestinationAfterAFailure(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		s.write("/local/q", 0, "writer", slices.Repeat([]codec.Record{{Codec: codec.Raw, Data: []byte("m")}}, 1100)...)
		v := s.visit(console.Options{})
		path := v.pinned("/ui/queues/q/messages/redrive?contains=m")
		form := url.Values{"do": {"change"}, "csrf": {v.csrf()}, "to": {"deleted"}, "positions": valuesOf(v.steps(path), "positions")}
		failed := v.request(http.StatusBadRequest, path, form).Body.String()
		next := "/ui/" + html.UnescapeString(nextStep.FindStringSubmatch(failed)[1])
		if !strings.Contains(v.steps(next), `<option value="deleted" selected>`) {
			t.Error("the form has lost the destination")
		}
	})
}

func TestConsoleNamesTheSourcesBeforeDeletingADeadLetterQueue(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const target = `"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead"`
		s.create("dead", nil)
		s.create("a", object{"RedrivePolicy": `{"maxReceiveCount": 1, ` + target + `}`})
		s.create("b", object{"RedrivePolicy": `{"maxReceiveCount": 1, ` + target + `}`})

		v := s.visit(console.Options{})
		for _, tab := range []string{"", "/messages", "/replay"} {
			v.see(http.StatusOK, "/ui/queues/dead"+tab, "This cannot be undone. This is the dead-letter queue of a , b . Without it")
		}
		if page := v.see(http.StatusOK, "/ui/queues/a"); strings.Contains(page, "Without it") {
			t.Error("the dialog of a source queue warns too")
		}
	})
}
