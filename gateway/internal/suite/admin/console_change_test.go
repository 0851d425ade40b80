package admin_test

import (
	"encoding/base64"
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
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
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
func steps(v *teststack.Browser, path string) string {
	v.T.Helper()
	var all strings.Builder
	for range 100 {
		page := v.WantPage(http.StatusOK, path)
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
func confirm(v *teststack.Browser, path string) string {
	v.T.Helper()
	return confirmCounted(v, path, steps(v, path))
}

func confirmCounted(v *teststack.Browser, path, counted string) string {
	v.T.Helper()
	return v.Post(path, "do", "change", "positions", strings.Join(valuesOf(counted, "positions"), " "))
}

func TestConsoleChangesOnlyWhatItHasCounted(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", nil)
		s.Send(u, "1", "2", "3", "4")
		s.Receive(u, object{"MaxNumberOfMessages": 3, "VisibilityTimeout": 5})
		v := s.OpenConsole(console.Options{})
		path := v.RedirectOf("/ui/queues/q/messages/delete?state=visible")
		counted := steps(v, path)
		if text := teststack.PageText(counted); !strings.Contains(text, "Delete 1 message") || !strings.Contains(text, "can be replayed until") {
			t.Errorf("the confirmation is %s", text)
		}
		testcheck.Elapse(6 * time.Second)
		rejected := v.Request(http.StatusBadRequest, path, url.Values{"do": {"change"}, "csrf": {v.CSRF()}})
		if text := teststack.PageText(rejected.Body.String()); !strings.Contains(text, "No message was confirmed") {
			t.Errorf("a form without positions gets %s", text)
		}
		v.WantPage(http.StatusOK, confirmCounted(v, path, counted), "Deleted 1 message.")
		if left := slices.Sorted(slices.Values(s.Drain(u))); !slices.Equal(left, []string{"1", "2", "3"}) {
			t.Errorf("the queue has %q left", left)
		}
	})
}

func TestConsoleOffersNoContinueAfterTooManySkippedGroups(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.CreateQueue("target.fifo", object{"FifoQueue": "true"})
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": "m"})
		v := s.OpenConsole(console.Options{})
		path := v.RedirectOf("/ui/queues/q.fifo/messages/redrive?state=visible")

		// This is the form after steps that have skipped 3,001 groups, each of which has a hash of four bytes.
		page := v.Request(http.StatusBadRequest, path, url.Values{
			"do": {"change"}, "csrf": {v.CSRF()}, "to": {"target.fifo"}, "positions": valuesOf(steps(v, path), "positions"),
			"tally": {"redrive 0 3001 0 0 0 3002"}, "skipped_groups": {base64.RawURLEncoding.EncodeToString(make([]byte, 3001*4))},
		}).Body.String()
		text := teststack.PageText(page)
		for _, want := range []string{"More than 3000 message groups", "stop the consumers", "This change cannot continue."} {
			if !strings.Contains(text, want) {
				t.Errorf("the page lacks %q: %s", want, text)
			}
		}
		wantNo(t, page, "name a destination")
		if strings.Contains(page, ">Continue<") {
			t.Error("the page offers Continue, want only Stop")
		}
	})
}

func TestConsoleChangesTickedRows(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", nil)
		s.Send(u, "first", "second", "third", "fourth")
		v := s.OpenConsole(console.Options{})
		rows := valuesOf(v.WantPage(http.StatusOK, "/ui/queues/q/messages"), "row")
		ticked := "/ui/queues/q/messages/delete?" + url.Values{"ticked": {"rows"}, "row": {rows[2], rows[0]}}.Encode()
		v.WantPage(http.StatusBadRequest, "/ui/queues/q/messages/delete?ticked=rows", "No message is ticked")
		v.WantPage(http.StatusBadRequest, ticked+"&row=x", "is damaged")
		v.WantPage(http.StatusOK, ticked, "visible first visible third The selection has 2 messages")

		taken := s.Receive(u, object{"MaxNumberOfMessages": 1})[0]
		s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": taken["ReceiptHandle"]})
		v.WantPage(http.StatusOK, ticked, "visible third The selection has 1 message. The other ticked messages are no longer in the queue.")
		v.WantPage(http.StatusOK, confirm(v, ticked), "Deleted 1 message.")
		s.WantDrained("q", "second", "fourth")

		s.Call("DeleteQueue", object{"QueueUrl": u})
		s.Send(s.CreateQueue("q", nil), "first", "second", "third")
		v.WantPage(http.StatusOK, ticked, "No message matches")
	})
}

func TestConsoleCountsAndHighlightsMatches(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		var records []codec.Record
		for i := range 60 {
			body := fmt.Sprintf(`{"padding":%q,"kind":"<%d>"}`, strings.Repeat("é", 200), i%2)
			records = append(records, codec.Record{Codec: codec.Raw, Data: []byte(body)})
		}
		s.WriteRecords("/local/q", 0, "writer", records...)
		v := s.OpenConsole(console.Options{})
		first := v.WantPage(http.StatusOK, "/ui/queues/q/messages?contains=%3C1%3E", "25 messages matched so far, with at most 9 left to search.", `…éé`)
		if got := strings.Count(first, "<mark>&lt;1&gt;</mark>"); got != 3*25 { // the preview, JSON and text
			t.Errorf("the page has %d highlighted matches", got)
		}
		next := v.Attribute("/ui/queues/q/messages?contains=%3C1%3E", `rel="next" href`)
		v.WantPage(http.StatusOK, "/ui/"+strings.TrimPrefix(next, "./"), "30 messages matched.")
		v.WantPage(http.StatusOK, "/ui/queues/q/messages/0/1", "Times in UTC", "0 s ago (2000-01-01 00:00:00)")
		v.WantPage(http.StatusOK, "/ui/queues/q/messages?until=2000-01-01+00:00:00", "25 messages matched so far")
	})
}

func TestConsoleExportEscapesControlCharacters(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "a\u009b\u202eb")
		if lines := s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q/messages.jsonl"); !strings.Contains(lines, `a\u009b\u202eb`) {
			t.Errorf("the export is %q", lines)
		}
	})
}

func TestConsoleOffersTheQueuesThatCanTakeTheMessages(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "m")
		s.CreateQueue("other", nil)
		s.CreateQueue("ordered.fifo", object{"FifoQueue": "true"})
		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, v.RedirectOf("/ui/queues/q/messages/redrive?contains=m"), "Destination each message's source queue other Redrive 1 message Choose a destination")
		v.WantPage(http.StatusOK, "/ui/queues/q/messages/purge", "UTC cannot be replayed afterwards. The others can be replayed until 1 d after their arrival, unless")
	})
}

// The selection takes several steps to count, so the response to the failed form does not have the new form.
func TestConsoleKeepsTheDestinationAfterAFailure(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.WriteRecords("/local/q", 0, "writer", slices.Repeat([]codec.Record{{Codec: codec.Raw, Data: []byte("m")}}, 1100)...)
		v := s.OpenConsole(console.Options{})
		path := v.RedirectOf("/ui/queues/q/messages/redrive?contains=m")
		form := url.Values{"do": {"change"}, "csrf": {v.CSRF()}, "to": {"deleted"}, "positions": valuesOf(steps(v, path), "positions")}
		failed := v.Request(http.StatusBadRequest, path, form).Body.String()
		next := "/ui/" + html.UnescapeString(nextStep.FindStringSubmatch(failed)[1])
		if !strings.Contains(steps(v, next), `<option value="deleted" selected>`) {
			t.Error("the form has lost the destination")
		}
	})
}

func TestConsoleNamesTheSourcesBeforeDeletingADeadLetterQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const target = `"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead"`
		s.CreateQueue("dead", nil)
		s.CreateQueue("a", object{"RedrivePolicy": `{"maxReceiveCount": 1, ` + target + `}`})
		s.CreateQueue("b", object{"RedrivePolicy": `{"maxReceiveCount": 1, ` + target + `}`})

		v := s.OpenConsole(console.Options{})
		for _, tab := range []string{"", "/messages", "/replay"} {
			v.WantPage(http.StatusOK, "/ui/queues/dead"+tab, "This cannot be undone. This is the dead-letter queue of a , b . Without it")
		}
		if page := v.WantPage(http.StatusOK, "/ui/queues/a"); strings.Contains(page, "Without it") {
			t.Error("the dialog of a source queue warns too")
		}
	})
}

func TestConsoleKeepsTheCountWhenTheQueueIsGone(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		form := url.Values{"do": {"change"}, "csrf": {v.CSRF()}, "tally": {"delete 1000 0 0 0 0"}, "positions": {"p"}}
		page := v.Request(http.StatusNotFound, "/ui/queues/gone/messages/delete", form).Body.String()
		if text := teststack.PageText(page); !strings.Contains(text, "Deleted 1,000 messages.") {
			t.Errorf("the error page shows %s", text)
		}
	})
}

func TestSearchFindsTextInEscapedJSON(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const escaped, nested = `{"drink":"caf\u00e9"}`, `{"Message":"{\"drink\":\"caf\\u00e9\"}"}`
		s.Send(s.CreateQueue("q", nil), escaped, nested, `not JSON: "drink":"caf\u00e9"`, `{"path":"caf\\u00e9"}`)
		s.WantFound("q", "contains="+url.QueryEscape("é"), escaped, nested)
		s.WantFound("q", "contains="+url.QueryEscape(`"drink":"café"`), escaped, nested)
	})
}
