package ui

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

type object = map[string]any

// server is a process of the built binary.
type server struct {
	t                 *testing.T
	SQS, Admin, Topic string // from the ready file
	kill              func()
}

// serve starts a gateway on free ports, or two if GATEWAYS is set; see servePair.
func serve(t *testing.T, flags ...string) *server {
	t.Helper()
	if mode := os.Getenv("GATEWAYS"); mode != "" {
		return servePair(t, mode, flags)
	}
	return serveAlone(t, testedBinary(), flags...)
}

// serveUpgraded is serve without a released gateway. It is for results that only the owner of a queue computes or shows.
func serveUpgraded(t *testing.T, flags ...string) *server {
	t.Helper()
	if os.Getenv("GATEWAYS") == "released" {
		return servePair(t, "two", flags)
	}
	return serve(t, flags...)
}

func serveAlone(t *testing.T, program string, flags ...string) *server {
	t.Helper()
	return start(t, program, append([]string{"serve", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0"}, flags...)...)
}

func testedBinary() string { return cmp.Or(os.Getenv("SQSGATE_BIN"), "../../bin/sqsgate") }

// storage returns the flags of a topic server with a new directory.
func storage(t *testing.T) []string {
	return []string{"--topic-listen=127.0.0.1:0", "--data-dir=" + t.TempDir()}
}

func start(t *testing.T, program string, args ...string) *server {
	t.Helper()
	ready := filepath.Join(t.TempDir(), "ready")
	cmd := exec.Command(program, append(args, "--ready-file="+ready, "--log-level=error")...)
	cmd.Stderr, cmd.Env = t.Output(), []string{}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s := &server{t: t, kill: sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // It may have exited.
		_ = cmd.Wait()         // It reports the signal.
	})}
	t.Cleanup(s.kill)
	for began, tick := time.Now(), time.Tick(20*time.Millisecond); time.Since(began) < patience; <-tick {
		if raw, err := os.ReadFile(ready); err == nil && json.Unmarshal(raw, s) == nil {
			return s
		}
	}
	t.Fatalf("sqsgate %v did not become ready", args)
	return nil
}

func (s *server) browse() *browser { return newBrowser(s.t, "http://"+s.Admin) }

// call calls an SQS action and returns the response.
func (s *server) call(action string, params object) string {
	s.t.Helper()
	return s.do(s.request(action, params))
}

func (s *server) request(action string, params object) *http.Request {
	s.t.Helper()
	body, err := json.Marshal(params)
	if err != nil {
		s.t.Fatal(err)
	}
	r, err := http.NewRequest(http.MethodPost, "http://"+s.SQS, bytes.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	return r
}

// throttle sends to a FIFO queue with a low message rate until a send is throttled.
func (s *server) throttle(queue, prefix string) {
	s.t.Helper()
	for n := range 10 {
		r := s.request("SendMessage", object{"QueueUrl": queue, "MessageBody": fmt.Sprint(prefix, n), "MessageGroupId": "g"})
		response, err := (&http.Client{Timeout: patience}).Do(r)
		if err != nil {
			s.t.Fatal(err)
		}
		_ = response.Body.Close() // Only the header matters.
		if strings.HasPrefix(response.Header.Get("X-Amzn-Query-Error"), "RequestThrottled") {
			return
		}
	}
	s.t.Fatal("no send was throttled")
}

func (s *server) do(r *http.Request) string {
	s.t.Helper()
	response, err := (&http.Client{Timeout: patience}).Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		s.t.Fatalf("status %d, %s, %v", response.StatusCode, body, err)
	}
	return string(body)
}

// expect calls an action whose response must contain a text.
func (s *server) expect(action string, params object, want string) {
	s.t.Helper()
	if got := s.call(action, params); !strings.Contains(got, want) {
		s.t.Fatalf("%s returns %s, want %s", action, got, want)
	}
}

func (s *server) create(name string, attributes object) {
	s.t.Helper()
	s.call("CreateQueue", object{"QueueName": name, "Attributes": attributes})
}

func (s *server) send(queue string, bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		s.call("SendMessage", object{"QueueUrl": queue, "MessageBody": body})
	}
}

func (s *server) receive(queue string, visibility int) {
	s.t.Helper()
	s.expect("ReceiveMessage", object{"QueueUrl": queue, "VisibilityTimeout": visibility, "WaitTimeSeconds": 5}, "ReceiptHandle")
}
