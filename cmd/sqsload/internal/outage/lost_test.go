package outage

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testcheck"
)

// dialCounts connects to a server whose queues each have 30 visible messages and 5 in flight.
func dialCounts(context.Context) (net.Conn, error) {
	const body = `{"Attributes":{"ApproximateNumberOfMessages":"30","ApproximateNumberOfMessagesNotVisible":"5"}}`
	client, server := net.Pipe()
	go func() {
		requests := bufio.NewReader(server)
		for {
			request, err := http.ReadRequest(requests)
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, request.Body)                                                       // The client reports a failure.
			_, _ = fmt.Fprintf(server, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body) // likewise
		}
	}()
	return client, nil
}

func TestLost(t *testing.T) {
	endpoint, err := sqs.ParseEndpoint("http://127.0.0.1", false)
	testcheck.Must(t, err)
	lag := func(context.Context) (int64, error) { return 10, nil }

	for sent, want := range map[int64]int64{99: 0, 100: 0, 101: 1} {
		synctest.Test(t, func(t *testing.T) {
			b := &Backlogs{queues: []sqs.Queue{sqs.NewQueue("a"), sqs.NewQueue("b")}, sent: sent, deleted: 20}
			if lost, err := b.Lost(t.Context(), endpoint.Through(dialCounts), lag); lost != want || err != nil {
				t.Errorf("%d of %d messages are lost, with the error %v; want %d", lost, sent, err, want)
			}
		})
	}
}
