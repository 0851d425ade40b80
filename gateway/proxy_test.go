package gateway_test

import (
	"net/http"
	"net/url"
	"testing"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
)

// Behind a proxy that keeps the path of the public URL, queues are found by the URLs that the gateway
// returned, at the queue's path and at the proxy's path, in both protocols.
func TestPathOfTheProxy(t *testing.T) {
	t.Parallel()
	for _, prefix := range []string{"/sqs", "/a/b", ""} {
		s := newStack(t, func(o *gateway.Options) { o.PublicURL = "https://queues.example.org" + prefix })
		u := s.create("q", nil)
		if u != "https://queues.example.org"+prefix+"/000000000000/q" {
			t.Fatalf("queue URL %s", u)
		}
		for _, path := range []string{"/", prefix, prefix + "/", prefix + "/000000000000/q"} {
			for name, r := range map[string]*http.Request{
				"JSON":           s.request("SendMessage", object{"QueueUrl": u, "MessageBody": "x"}),
				"JSON, internal": s.request("SendMessage", object{"QueueUrl": s.url + prefix + "/000000000000/q", "MessageBody": "x"}),
				"Query":          s.form("/", url.Values{"Action": {"SendMessage"}, "QueueUrl": {u}, "MessageBody": {"x"}}),
			} {
				r.URL.Path = path
				got, err := s.send(t.Context(), r)
				testcheck.Must(t, err)
				if got.status != http.StatusOK {
					t.Errorf("%s at %q with %s: %d %s", name, path, u, got.status, got.body)
				}
			}
		}
		got, err := s.send(t.Context(), s.form(prefix+"/000000000000/q", url.Values{"Action": {"SendMessage"}, "MessageBody": {"x"}}))
		testcheck.Must(t, err)
		if got.status != http.StatusOK {
			t.Errorf("Query at the path of the queue: %d %s", got.status, got.body)
		}
	}
}
