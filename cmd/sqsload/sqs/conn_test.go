package sqs

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// exchange is a request and the server's response.
type exchange struct {
	status   int
	header   map[string]string
	response string
	stream   bool // use chunked encoding

	action, body string
}

func serve(t *testing.T, x *exchange) *Conn {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		x.action, x.body = r.Header.Get("X-Amz-Target"), string(body)
		for k, v := range x.header {
			w.Header().Set(k, v)
		}
		if x.status != 0 {
			w.WriteHeader(x.status)
		}
		if x.stream {
			half := len(x.response) / 2
			_, _ = io.WriteString(w, x.response[:half]) // the client's end notices
			if f, ok := w.(http.Flusher); ok {
				f.Flush()
			}
			_, _ = io.WriteString(w, x.response[half:])
			return
		}
		_, _ = io.WriteString(w, x.response)
	}))
	t.Cleanup(server.Close)
	endpoint, err := ParseEndpoint(server.URL, false)
	if err != nil {
		t.Fatal(err)
	}
	c := NewConn(endpoint, 5*time.Second, nil)
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

var queue = NewQueue("http://host/0/q")

func TestRequests(t *testing.T) {
	x := &exchange{response: `{}`}
	c := serve(t, x)
	body := []byte("hello")
	handles := []Incoming{{Receipt: []byte("h0")}, {Receipt: []byte("h1")}}
	for name, tc := range map[string]struct {
		response, want string
		do             func() error
	}{
		"SendMessage": {
			`{}`, `{"QueueUrl":"http://host/0/q","MessageBody":"hello"}`,
			func() error { return c.Send(queue, Outgoing{Body: body}) },
		},
		"SendMessageBatch": {
			`{"Successful":[{"Id":"0"},{"Id":"1"}],"Failed":null}`,
			`{"QueueUrl":"http://host/0/q","Entries":[{"Id":"0","MessageGroupId":"g","MessageDeduplicationId":"d","MessageBody":"hello"},{"Id":"1","MessageBody":"hello"}]}`,
			func() error {
				_, err := c.SendBatch(queue, []Outgoing{{Body: body, Group: []byte("g"), Deduplication: []byte("d")}, {Body: body}})
				return err
			},
		},
		"ReceiveMessage": {
			`{}`, `{"QueueUrl":"http://host/0/q","MaxNumberOfMessages":7,"WaitTimeSeconds":2}`,
			func() error {
				got, err := c.Receive(queue, 7, 2*time.Second, nil)
				if len(got) != 0 {
					t.Errorf("received %v", got)
				}
				return err
			},
		},
		"DeleteMessage": {
			``, `{"QueueUrl":"http://host/0/q","ReceiptHandle":"h0"}`,
			func() error { return c.Delete(queue, handles[0].Receipt) },
		},
		"DeleteMessageBatch": {
			`{"Successful":[{"Id":"0"},{"Id":"1"}]}`,
			`{"QueueUrl":"http://host/0/q","Entries":[{"Id":"0","ReceiptHandle":"h0"},{"Id":"1","ReceiptHandle":"h1"}]}`,
			func() error {
				_, err := c.DeleteBatch(queue, handles)
				return err
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			x.response = tc.response
			if err := tc.do(); err != nil {
				t.Fatal(err)
			}
			if x.action != "AmazonSQS."+name {
				t.Errorf("action %s", x.action)
			}
			if diff := cmp.Diff(tc.want, x.body); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestReceive(t *testing.T) {
	const response = ` { "Other" : [1,{"a":[true,null,-1.5e3]}], "Messages": [
		{"MessageId":"m","MD5OfBody":"x","Attributes":{"a":"}"},"Body":"one","ReceiptHandle":"r1"},
		{"ReceiptHandle":"r\u002f2","Body":"a\"\\\n\u00e9"} ] }`
	want := []Incoming{{Receipt: []byte("r1"), Body: []byte("one")}, {Receipt: []byte("r/2"), Body: []byte("a\"\\\né")}}
	for _, stream := range []bool{false, true} {
		c := serve(t, &exchange{response: response, stream: stream})
		for range 2 { // The connection is reused.
			got, err := c.Receive(queue, 10, 0, nil)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
		}
	}
}

func TestBatchResponses(t *testing.T) {
	for response, want := range map[string]string{
		`{"Successful":[{"Id":"0"}],"Failed":[{"Id":"1","Code":"RequestThrottled","SenderFault":true}]}`: "[{1 RequestThrottled true}]",
		`{"Successful":[{"Id":"0"},{"Id":"1"}]}`:                                                         "[]",
		`{"Successful":[{"Id":"0"}]}`:                                                                    "malformed answer",
		`{"Successful":[{"Id":"0"}],"Failed":[{"Id":"2","Code":"X"}]}`:                                   "malformed answer",
		`{"Successful":[{"Id":"0"}],"Failed":[{"Code":"X"}]}`:                                            "malformed answer",
		`{"Successful":[{"Id":"0"},{"Id":"1"}]`:                                                          "malformed answer",
		`nonsense`:                                                                                       "malformed answer",
	} {
		rejected, err := batch([]byte(response), 2, (*scanner).skip)
		got := fmt.Sprint(rejected)
		if err != nil {
			got = Code(err)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", response, got, want)
		}
	}
}

func TestFailures(t *testing.T) {
	for _, tc := range []struct {
		x    exchange
		code string
	}{
		{exchange{status: 400, response: `{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"gone"}`}, "QueueDoesNotExist"},
		{exchange{status: 400, response: `{}`, header: map[string]string{"x-amzn-query-error": "RequestThrottled;Sender"}}, "RequestThrottled"},
		{exchange{status: 502, response: `<html>`}, "HTTP 502"},
		{exchange{response: `[]`}, "malformed answer"},
	} {
		c := serve(t, &tc.x)
		_, err := c.Receive(queue, 1, 0, nil)
		if err == nil || Code(err) != tc.code {
			t.Errorf("%+v: %v", tc.x, err)
		}
	}
}

func TestFailureShowsPlainTextWithoutItsLineEnd(t *testing.T) {
	c := serve(t, &exchange{status: 400, response: "This port requires TLS: use https://.\n"})
	_, err := c.Receive(queue, 1, 0, nil)

	if want := ": This port requires TLS: use https://."; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %q, want it to end in %q", err, want)
	}
}

func TestConnectionIsReopened(t *testing.T) {
	x := &exchange{response: `{}`, header: map[string]string{"Connection": "close"}}
	c := serve(t, x)
	for range 3 {
		if err := c.Send(queue, Outgoing{Body: []byte("b")}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestInterrupt(t *testing.T) {
	reached, release := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		close(reached)
		<-release
	}))
	defer server.Close()
	defer close(release)
	endpoint, err := ParseEndpoint(server.URL, false)
	if err != nil {
		t.Fatal(err)
	}
	c := NewConn(endpoint, time.Hour, nil)
	failed := make(chan error)
	go func() { failed <- c.Send(queue, Outgoing{}) }()
	<-reached
	c.Interrupt()
	if err := <-failed; err == nil {
		t.Error("the call under way succeeded")
	}
	if err := c.Send(queue, Outgoing{}); !errors.Is(err, errInterrupted) {
		t.Errorf("a later call: %v", err)
	}
}

func TestRemoteIsRejected(t *testing.T) {
	for _, raw := range []string{"http://192.0.2.1:80", "https://192.0.2.1", "http://[2001:db8::1]:80"} {
		endpoint, err := ParseEndpoint(raw, false)
		if err != nil {
			t.Fatal(err)
		}
		c := NewConn(endpoint, time.Second, nil)
		if err := c.Send(queue, Outgoing{}); !errors.Is(err, ErrRemote) {
			t.Errorf("%s: %v", raw, err)
		}
	}
	for _, raw := range []string{"", "127.0.0.1:80", "ftp://127.0.0.1", "http://", "http://a/b", "http://u@a", "http://a?b"} {
		if _, err := ParseEndpoint(raw, true); err == nil {
			t.Errorf("%q is accepted", raw)
		}
	}
}

func TestSigned(t *testing.T) {
	if _, err := NewSigner(func(string) string { return "" }); !errors.Is(err, errNoCredentials) {
		t.Errorf("without keys: %v", err)
	}
	sign, err := NewSigner(func(name string) string {
		return map[string]string{"AWS_ACCESS_KEY_ID": "AKID", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "eu-west-1"}[name]
	})
	if err != nil {
		t.Fatal(err)
	}
	var authorization, date string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		authorization, date = r.Header.Get("Authorization"), r.Header.Get("X-Amz-Date")
		_, _ = io.WriteString(w, "{}") // the client notices
	}))
	defer server.Close()
	endpoint, err := ParseEndpoint(server.URL, false)
	if err != nil {
		t.Fatal(err)
	}
	c := NewConn(endpoint, 5*time.Second, sign)
	if err := c.Send(queue, Outgoing{Body: []byte("b")}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(authorization, "/eu-west-1/sqs/aws4_request") || !strings.Contains(authorization, "SignedHeaders=content-type;host;x-amz-date;x-amz-target,") || date == "" {
		t.Errorf("authorization %q, date %q", authorization, date)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}

func TestDigestOfAReceivedMessage(t *testing.T) {
	for digest, want := range map[string]int{"5d41402abc4b2a76b9719d911017c592": 0, "5d41402abc4b2a76b9719d911017c593": 1} {
		c := serve(t, &exchange{response: `{"Messages":[{"MD5OfBody":"` + digest + `","Body":"hello"}]}`})
		got, err := c.Receive(queue, 1, 0, nil)
		if wrong := c.WrongDigests(); err != nil || len(got) != 1 || wrong != want {
			t.Errorf("%s: %d messages, %d wrong, %v", digest, len(got), wrong, err)
		}
	}
}
