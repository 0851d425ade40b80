//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// TestFewFiles opens more idle connections to the SQS and Topic API ports than the process has file
// descriptors. The excess is rejected and the store keeps enough descriptors: all sends succeed, and the log
// stays short.
func TestFewFiles(t *testing.T) {
	skipUnlessLinux(t, moreLoopback)
	t.Parallel()

	log := &tail{}
	p, err := launchCommand(t, "few files", log, "/bin/sh", "-c", `ulimit -n 256 && exec "$@"`, "sh", binary,
		"serve", "--data-dir", filepath.Join(t.TempDir(), "data"), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--topic-listen", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
	defer p.kill()
	d := &Deployment{t: t}
	d.set(&d.gateway, p)
	q := d.Actions(t, jsonProtocol).Create(t, "q")
	stranger := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	for _, address := range []string{p.addr.SQS, p.addr.Topic} {
		for range 300 {
			conn, err := stranger.DialContext(t.Context(), "tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
		}
	}
	const messages = 100
	for i := range messages {
		body := fmt.Sprint(i, " ", strings.Repeat("x", 900_000)) // over several logs and tables
		if _, err := q.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: &body}); err != nil {
			t.Fatalf("send %d: %v\n%s", i, err, log)
		}
	}
	if n := strings.Count(log.String(), "level=ERROR") + strings.Count(log.String(), "level=WARN"); n > 5 {
		t.Errorf("%d warnings and errors in the log:\n%s", n, log)
	}
}
