//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// attack is what an abusive client does on each of its connections.
type attack struct {
	name    string
	address string
	count   int           // connections
	from    int           // number of source addresses; 0 means 1
	over    time.Duration // time over which they are opened; 0 means at once
	do      func(context.Context, net.Conn)
}

// attacks returns the attacks on a gateway's ports. The queue own is empty, and large holds ten messages of 1
// MiB.
func attacks(at addresses, own, large string) []attack {
	receive := fmt.Sprintf(`{"QueueUrl":%q,"MaxNumberOfMessages":10,"VisibilityTimeout":0}`, large)
	list := `{"QueueUrl":"` + own + `","MessageAttributeNames":[` + strings.Repeat(`"a",`, 900_000) + `"a"]}`
	entries := `{"QueueUrl":"` + own + `","Entries":[` + strings.Repeat(`{"Id":"a","MessageBody":"b"},`, 100_000) + `{"Id":"a","MessageBody":"b"}]}`
	partitions := `{"QueueName":"many","Attributes":{"YdbMinActivePartitions":"3000","YdbMaxActivePartitions":"3000"}}`
	queues := post("ListQueues", 2) + "{}"
	chunked := strings.Replace(post("SendMessage", 0), "Content-Length: 0", "Transfer-Encoding: chunked", 1)
	preface := "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	return []attack{
		{name: "silence", address: at.SQS, count: 1500, do: say("")},
		{name: "silence from everywhere", address: at.SQS, count: 3000, from: 20, over: 2 * time.Second, do: say("")},
		{name: "announced bodies", address: at.SQS, count: 300, do: say(post("SendMessage", 6<<20))},
		{name: "bodies to be asked for", address: at.SQS, count: 300, do: say(strings.Replace(post("SendMessage", 6<<20), "Host: h", "Host: h\r\nExpect: 100-continue", 1))},
		{name: "bodies by the byte", address: at.SQS, count: 300, do: func(ctx context.Context, c net.Conn) {
			say(post("SendMessage", 1<<20))(ctx, c)
			drip(ctx, c, "x", 100*time.Millisecond)
		}},
		{name: "chunks of a byte", address: at.SQS, count: 300, do: func(ctx context.Context, c net.Conn) {
			say(chunked)(ctx, c)
			drip(ctx, c, strings.Repeat("1\r\nx\r\n", 100), 100*time.Millisecond)
		}},
		{name: "chunks without end", address: at.SQS, count: 100, do: func(ctx context.Context, c net.Conn) {
			say(chunked)(ctx, c)
			drip(ctx, c, "10000\r\n"+strings.Repeat("x", 1<<16)+"\r\n", 100*time.Millisecond)
		}},
		{name: "headers without end", address: at.SQS, count: 100, do: func(ctx context.Context, c net.Conn) {
			say("POST / HTTP/1.1\r\nHost: h\r\n")(ctx, c)
			drip(ctx, c, "X-A: "+strings.Repeat("y", 1000)+"\r\n", 10*time.Millisecond)
		}},
		{name: "answers nobody reads", address: at.SQS, count: 100, do: say(post("ReceiveMessage", len(receive)) + receive)},
		{name: "requests in a row", address: at.SQS, count: 50, do: func(ctx context.Context, c net.Conn) {
			drip(ctx, c, strings.Repeat(queues, 20), 200*time.Millisecond)
		}},
		{name: "connections that come and go", address: at.SQS, count: 20, do: func(ctx context.Context, c net.Conn) {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1)}}
			for ctx.Err() == nil {
				if again, err := dialer.DialContext(ctx, "tcp", c.RemoteAddr().String()); err == nil {
					_, _ = io.WriteString(again, queues) // the server may close the connection
					_ = again.Close()
				}
				<-time.After(5 * time.Millisecond)
			}
		}},
		{name: "long lists", address: at.SQS, count: 20, do: say(post("ReceiveMessage", len(list)) + list)},
		{name: "long batches", address: at.SQS, count: 20, do: say(post("SendMessageBatch", len(entries)) + entries)},
		{name: "queues of 3000 partitions", address: at.SQS, count: 50, do: say(post("CreateQueue", len(partitions)) + partitions)},
		{name: "garbage", address: at.SQS, count: 100, do: func(ctx context.Context, c net.Conn) {
			drip(ctx, c, strings.Repeat("\x00\xff", 5000), time.Millisecond)
		}},
		{name: "silence at the admin port", address: at.Admin, count: 500, do: say("")},
		{name: "overviews nobody reads", address: at.Admin, count: 50, do: func(ctx context.Context, c net.Conn) {
			drip(ctx, c, "GET /api/queues/own HTTP/1.1\r\nHost: localhost\r\n\r\n", 100*time.Millisecond)
		}},
		{name: "garbage at the Topic API", address: at.Topic, count: 100, do: func(ctx context.Context, c net.Conn) {
			drip(ctx, c, strings.Repeat("\x00\xff", 5000), time.Millisecond)
		}},
		{name: "silence at the Topic API", address: at.Topic, count: 500, do: say(preface)},
	}
}
