//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsgate/internal/audit"
	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
)

// secureGateway is an embedded server with TLS on both HTTP ports, a keys file and an audit log.
type secureGateway struct {
	*proc
	t   *testing.T
	dir string
	ca  *testca.CA
	key aws.Credentials // may do everything
}

func newSecureGateway(t *testing.T, clientCertificates bool) *secureGateway {
	t.Parallel()
	g := &secureGateway{t: t, dir: t.TempDir(), ca: testca.New()}
	testcheck.Must(g.t, g.ca.Issue("first").Write(g.file("crt"), g.file("key")))
	g.write("ca", g.ca.PEM)
	g.key = g.addKey("--principal", "operator")
	args := []string{
		"serve", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--topic-listen=127.0.0.1:0", "--data-dir", g.file("data"),
		"--auth-mode=sigv4", "--auth-keys-file", g.file("keys"), "--audit-log", g.file("audit"),
	}
	for _, port := range []string{"--sqs-tls-", "--admin-tls-"} {
		args = append(args, port+"cert", g.file("crt"), port+"key", g.file("key"))
		if clientCertificates {
			args = append(args, port+"client-ca", g.file("ca"))
		}
	}
	g.proc = launch(t, "gateway", new(tail), args...)
	t.Cleanup(func() {
		g.kill()
		if t.Failed() {
			t.Logf("gateway log:\n%s\naudit log:\n%s", g.log, g.read("audit"))
		}
	})
	return g
}

func (g *secureGateway) file(name string) string { return filepath.Join(g.dir, name) }

func (g *secureGateway) write(name string, content []byte) {
	testcheck.Must(g.t, os.WriteFile(g.file(name), content, 0o600))
}

func (g *secureGateway) read(name string) string {
	raw, _ := os.ReadFile(g.file(name)) // a missing file reads as empty
	return string(raw)
}

func (g *secureGateway) run(args ...string) string {
	g.t.Helper()
	out, err := exec.Command(binary, args...).CombinedOutput()
	if err != nil {
		g.t.Fatalf("%v: %v: %s", args, err, out)
	}
	return string(out)
}

func (g *secureGateway) addKey(flags ...string) (key aws.Credentials) {
	out := g.run(append([]string{"keys", "add", "--file", g.file("keys")}, flags...)...)
	_, err := fmt.Sscanf(out, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", &key.AccessKeyID, &key.SecretAccessKey)
	testcheck.Must(g.t, err)
	return key
}

// awaitRecord returns the first audit record with this port, action and outcome.
func (g *secureGateway) awaitRecord(port, action string, outcome audit.Outcome) (e audit.Event) {
	g.t.Helper()
	testcheck.Eventually(g.t, 20*time.Second, fmt.Sprintf("audit record %s %s %s", port, action, outcome), func() bool {
		for line := range strings.Lines(g.read("audit")) {
			if e = (audit.Event{}); json.Unmarshal([]byte(line), &e) == nil && e.Port == port && e.Action == action && e.Outcome == outcome {
				return true
			}
		}
		return false
	})
	return e
}

// httpClient offers HTTP/2. With reconnect each request needs a handshake.
func (g *secureGateway) httpClient(reconnect bool, certificate ...testca.Pair) *http.Client {
	transport := &http.Transport{TLSClientConfig: g.ca.Client(certificate...), DisableKeepAlives: reconnect, ForceAttemptHTTP2: true}
	g.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// sqs returns a client without retries, so that the test sees every error.
func (g *secureGateway) sqs(client *http.Client, key aws.Credentials) *sqs.Client {
	return sqs.New(sqs.Options{
		Region: "us-east-1", BaseEndpoint: aws.String("https://" + g.addr.SQS), HTTPClient: client,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil }),
	}, NoRetries)
}

func (g *secureGateway) createQueue(client *sqs.Client) *string {
	g.t.Helper()
	out, err := client.CreateQueue(g.t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("orders"), Attributes: map[string]string{"VisibilityTimeout": "600"}})
	testcheck.Must(g.t, err)
	if want := "https://" + g.addr.SQS + "/000000000000/orders"; *out.QueueUrl != want {
		g.t.Fatalf("queue URL %s, want %s", *out.QueueUrl, want)
	}
	return out.QueueUrl
}

func (g *secureGateway) get(client *http.Client, path string) (status int, body string) {
	g.t.Helper()
	res, err := client.Get("https://" + g.addr.Admin + path)
	testcheck.Must(g.t, err)
	defer func() { _ = res.Body.Close() }()
	raw, err := io.ReadAll(res.Body)
	testcheck.Must(g.t, err)
	if res.ProtoMajor != 1 {
		g.t.Errorf("the server negotiated %s", res.Proto)
	}
	return res.StatusCode, string(raw)
}

func (g *secureGateway) servedName(address string) string {
	c, err := tls.Dial("tcp", address, g.ca.Client())
	testcheck.Must(g.t, err)
	defer func() { _ = c.Close() }()
	return c.ConnectionState().PeerCertificates[0].Subject.CommonName
}

// load repeats send, receive and delete until the returned function is called. Any error fails the test.
func (g *secureGateway) load(queue *string, key aws.Credentials) (stop func()) {
	var stopped atomic.Bool
	var cycles atomic.Int64
	var workers sync.WaitGroup
	cycle := func(ctx context.Context, client *sqs.Client) error {
		if _, err := client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: queue, MessageBody: aws.String("confidential")}); err != nil {
			return err
		}
		out, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 10})
		if err != nil || len(out.Messages) != 1 {
			return fmt.Errorf("no message was received: %w", err)
		}
		_, err = client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: queue, ReceiptHandle: out.Messages[0].ReceiptHandle})
		return err
	}
	for i := range 4 {
		client := g.sqs(g.httpClient(i%2 == 0), key)
		workers.Go(func() {
			pace := time.NewTicker(10 * time.Millisecond)
			defer pace.Stop()
			for ; !stopped.Load(); <-pace.C {
				if err := cycle(context.Background(), client); err != nil {
					g.t.Errorf("under load: %v", err)
					return
				}
				cycles.Add(1)
			}
		})
	}
	stop = func() {
		stopped.Store(true)
		workers.Wait()
	}
	g.t.Cleanup(stop)
	testcheck.Eventually(g.t, 20*time.Second, "the start of the load", func() bool { return cycles.Load() >= 8 })
	return stop
}

func TestTLSRotationUnderLoad(t *testing.T) {
	g := newSecureGateway(t, false)
	old := g.sqs(g.httpClient(false), g.key)
	queue := g.createQueue(old)
	stopOld := g.load(queue, g.key)

	// The certificate arrives long before its key, and the keys file is cut off.
	second, keys := g.ca.Issue("second"), g.read("keys")
	g.write("crt", second.Cert)
	g.write("keys", []byte(strings.TrimSuffix(keys, "...\n")))
	if e := g.awaitRecord("", "ReloadCertificate", audit.Failure); !strings.Contains(e.Reason, g.file("key")) {
		t.Errorf("the record does not name the file: %+v", e)
	}
	g.awaitRecord("", "ReloadKeys", audit.Failure)
	if _, metrics := g.get(g.httpClient(true), "/metrics"); g.servedName(g.addr.SQS) != "first" || !strings.Contains(metrics, `sqsgate_file_failing{file="auth-keys-file"} 1`) {
		t.Error("want the first certificate and a failing keys file")
	}

	g.write("key", second.Key)
	g.write("keys", []byte(keys))
	next := g.addKey()
	testcheck.Eventually(g.t, 20*time.Second, "the second certificate", func() bool { return g.servedName(g.addr.SQS) == "second" && g.servedName(g.addr.Admin) == "second" })
	g.awaitRecord("", "AddKey", audit.Success)
	stopNext := g.load(queue, next)
	stopOld()
	g.run("keys", "revoke", "--file", g.file("keys"), g.key.AccessKeyID)
	g.awaitRecord("", "RevokeKey", audit.Success)
	if _, err := old.ListQueues(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "security token") {
		t.Errorf("the revoked key on its open connection: %v", err)
	}
	stopNext()
	if e := g.awaitRecord("sqs", "ListQueues", audit.Denied); e.AccessKeyID != g.key.AccessKeyID || e.Principal != "" {
		t.Errorf("the denial: %+v", e)
	}
	testcheck.Must(g.t, g.stop())
	for _, secret := range []string{g.key.SecretAccessKey, next.SecretAccessKey, "confidential", "PRIVATE KEY"} {
		if strings.Contains(g.read("audit")+g.log.String(), secret) {
			t.Errorf("a log contains %q", secret)
		}
	}
}

func TestTLSDisconnectEndsLongPoll(t *testing.T) {
	g := newSecureGateway(t, false)
	web := g.httpClient(false)
	client := g.sqs(web, g.key)
	queue := g.createQueue(client)
	inFlight := func(n string) func() bool {
		return func() bool {
			_, metrics := g.get(web, "/metrics")
			return strings.Contains(metrics, "\nsqsgate_gateway_in_flight_requests "+n+"\n")
		}
	}
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	go func() {
		_, _ = client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 20})
	}()
	testcheck.Eventually(g.t, 20*time.Second, "the long poll", inFlight("1"))
	disconnect()
	begin := time.Now()
	testcheck.Eventually(g.t, 20*time.Second, "the end of the long poll", inFlight("0"))
	if time.Since(begin) > 10*time.Second {
		t.Fatal("the long poll outlived its connection")
	}
	_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: aws.String("m")})
	testcheck.Must(g.t, err)
	if out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 5}); err != nil || len(out.Messages) != 1 {
		t.Errorf("the message went to the closed connection: %v", err)
	}
}

// The response is larger than the socket buffers, so its last messages never leave the server.
func TestTLSDisconnectReleasesUnsentMessages(t *testing.T) {
	g := newSecureGateway(t, false)
	web := g.httpClient(false)
	client := g.sqs(web, g.key)
	queue := g.createQueue(client)
	for range 10 {
		_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: aws.String(strings.Repeat("x", 1<<20))})
		testcheck.Must(g.t, err)
	}
	count := func(name types.QueueAttributeName) string {
		out, err := client.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: queue, AttributeNames: []types.QueueAttributeName{name}})
		testcheck.Must(g.t, err)
		return out.Attributes[string(name)]
	}
	// A receive returns only what is loaded, so each message is received and returned once.
	var handles []*string
	testcheck.Eventually(g.t, 20*time.Second, "all messages", func() bool {
		out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 10})
		testcheck.Must(g.t, err)
		for _, m := range out.Messages {
			handles = append(handles, m.ReceiptHandle)
		}
		return len(handles) == 10
	})
	for _, handle := range handles {
		_, err := client.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: queue, ReceiptHandle: handle})
		testcheck.Must(g.t, err)
	}
	leased := ""
	_, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 5}, func(o *sqs.Options) {
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			res, err := web.Do(r)
			testcheck.Must(g.t, err)
			leased = count(types.QueueAttributeNameApproximateNumberOfMessagesNotVisible)
			return nil, errors.Join(io.ErrClosedPipe, res.Body.Close())
		})
	})
	if !errors.Is(err, io.ErrClosedPipe) || leased != "10" {
		t.Fatalf("%s messages were in flight: %v", leased, err)
	}
	testcheck.Eventually(g.t, 20*time.Second, "the release of messages", func() bool { return count(types.QueueAttributeNameApproximateNumberOfMessagesNotVisible) == "0" })
}

func TestTLSBetweenGateways(t *testing.T) {
	t.Parallel()
	g := &secureGateway{t: t, dir: t.TempDir(), ca: testca.New()}
	testcheck.Must(g.t, g.ca.Issue("gateway").Write(g.file("crt"), g.file("key")))
	g.write("ca", g.ca.PEM)
	store := launch(t, "topicd", new(tail), "topicd", "--topic-listen=127.0.0.1:0", "--data-dir", g.file("data"), "--tls-cert", g.file("crt"), "--tls-key", g.file("key"))
	t.Cleanup(store.kill)
	var clients []*sqs.Client
	for range 2 {
		g.proc = launch(t, "gateway", new(tail), "serve", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--peer-listen=127.0.0.1:0",
			"--ydb", "grpcs://"+store.addr.Topic+"/local", "--ydb-ca-file", g.file("ca"), "--sqs-tls-cert", g.file("crt"), "--sqs-tls-key", g.file("key"),
			"--peer-tls-cert", g.file("crt"), "--peer-tls-key", g.file("key"), "--peer-tls-ca", g.file("ca"))
		t.Cleanup(g.kill)
		clients = append(clients, g.sqs(g.httpClient(false), aws.Credentials{AccessKeyID: "any", SecretAccessKey: "any"}))
	}
	queue := g.createQueue(clients[1])
	for i, client := range clients { // one of the two forwards its receive to the queue's owner
		_, err := clients[1-i].SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: aws.String("m")})
		testcheck.Must(g.t, err)
		if out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 10}); err != nil || len(out.Messages) != 1 {
			t.Errorf("gateway %d received nothing: %v", i, err)
		}
	}
}

func TestTLSClientCertificates(t *testing.T) {
	g := newSecureGateway(t, true)
	pair := g.ca.Issue("shop")
	anonymous := g.httpClient(true)
	for _, client := range []*http.Client{anonymous, g.httpClient(true, testca.New().Issue("shop"))} {
		if _, err := g.sqs(client, g.key).ListQueues(t.Context(), nil); err == nil {
			t.Error("a client without a valid certificate was served")
		}
	}
	testcheck.Eventually(g.t, 20*time.Second, "two denied handshakes", func() bool { return strings.Count(g.read("audit"), `"TLSHandshake","outcome":"denied"`) == 2 })
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 200, "/metrics": 403} {
		if status, _ := g.get(anonymous, path); status != want {
			t.Errorf("%s without a certificate: status %d, want %d", path, status, want)
		}
	}
	g.awaitRecord("admin", "GET", audit.Denied)

	testcheck.Must(g.t, os.Rename(g.file("audit"), g.file("audit.1")))
	testcheck.Must(g.t, g.cmd.Process.Signal(syscall.SIGHUP))
	testcheck.Eventually(g.t, 20*time.Second, "the reopened audit log", func() bool { _, err := os.Stat(g.file("audit")); return err == nil })
	g.createQueue(g.sqs(g.httpClient(false, pair), g.key))
	e := g.awaitRecord("sqs", "CreateQueue", audit.Success)
	if e.Certificate != "CN=shop" || e.Principal != "operator" || e.Resource != "orders" || !strings.HasPrefix(e.Source, "127.0.0.1:") {
		t.Errorf("the record: %+v", e)
	}

	testcheck.Must(g.t, pair.Write(g.file("client.crt"), g.file("client.key")))
	flags := []string{"--admin", "https://" + g.addr.Admin, "--ca-file", g.file("ca"), "--cert-file", g.file("client.crt"), "--key-file", g.file("client.key")}
	if out := g.run(append([]string{"queues"}, flags...)...); !strings.Contains(out, "orders") {
		t.Errorf("sqsgate queues printed %s", out)
	}
	g.run(append([]string{"gateways"}, flags...)...)

	load := exec.Command(buildTool(t, "sqsload"), append([]string{"run", "--endpoint=https://" + g.addr.SQS, "--sign", "--quiet", "--connections=2", "--warmup=0s", "--duration=300ms"}, flags...)...)
	load.Env = append(os.Environ(), "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID="+g.key.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+g.key.SecretAccessKey)
	if out, err := load.CombinedOutput(); err != nil || !strings.Contains(string(out), "check: nothing lost") {
		t.Errorf("sqsload: %v: %s", err, out)
	}
}
