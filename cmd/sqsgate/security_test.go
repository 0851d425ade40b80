package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

const (
	adminToken = "0123456789abcdef"
	listQueues = "Action=ListQueues"
)

// formRequest returns a request of the Query protocol from the loopback interface.
func formRequest(form string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "http://localhost/", strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.RemoteAddr = "127.0.0.1:1000"
	return r
}

// signedForm is formRequest with the signature of a key whose secret is "hush".
func signedForm(t *testing.T, key, service, region, form string) *http.Request {
	t.Helper()
	r := formRequest(form)
	sum := sha256.Sum256([]byte(form))
	secret := aws.Credentials{AccessKeyID: key, SecretAccessKey: "hush"}
	testcheck.Must(t, awsv4.NewSigner().SignHTTP(t.Context(), secret, r, hex.EncodeToString(sum[:]), service, region, time.Now()))
	return r
}

// wantResponse expects a status and, after a space, a part of the body.
func wantResponse(t *testing.T, server *http.Server, r *http.Request, want string) {
	t.Helper()
	w := httptest.NewRecorder()
	server.Handler.ServeHTTP(w, r)

	status, part, _ := strings.Cut(want, " ")
	if fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), part) {
		t.Errorf("%s %s: got %d %.400s, want %s", r.Method, r.URL, w.Code, w.Body, want)
	}
}

// wantAs sends an SQS request with a key.
func (g *embeddedGateway) wantAs(key, form, want string) {
	g.t.Helper()
	wantResponse(g.t, g.process.sqsServer, signedForm(g.t, key, "sqs", "us-east-1", form), want)
}

// withFlags runs a test in virtual time, with a server that stores its data in memory.
func withFlags(t *testing.T, flags []string, test func(t *testing.T, g *embeddedGateway)) {
	t.Helper()
	flags = append([]string{"--in-memory", "--topic-listen=127.0.0.1:0"}, flags...)
	synctest.Test(t, func(t *testing.T) { test(t, startInBubble(t, (*gatewayProcess).connect, flags...)) })
}

func TestEveryRestrictionOfAKeyApplies(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	writeFile(t, keys, `keys:
  - {access_key_id: SHOP, secret: hush, principal: shop, queues: [shop*], topics: [news*], limits: {queues: 1, request_bytes: 8MiB}}
  - {access_key_id: LISTER, secret: hush, actions: [ListQueues], limits: {requests_per_second: 2}}
...
`)

	withFlags(t, []string{"--auth-mode=sigv4", "--auth-keys-file", keys, "--auth-strict-region"}, func(t *testing.T, g *embeddedGateway) {
		server := g.process.sqsServer
		wantResponse(t, server, formRequest(listQueues), "403 MissingAuthenticationToken")
		wantResponse(t, server, signedForm(t, "SHOP", "sqs", "eu-west-1", listQueues), "403 valid region")
		wantResponse(t, server, signedForm(t, "SHOP", "sns", "us-east-1", "Action=CreateTopic&Name=shop"), "403 user/shop")
		wantResponse(t, server, signedForm(t, "SHOP", "sns", "us-east-1", "Action=CreateTopic&Name=news"), "200")

		g.wantAs("SHOP", "Action=CreateQueue&QueueName=bank", "403 AccessDenied")
		g.wantAs("SHOP", "Action=CreateQueue&QueueName=shop", "200")
		g.wantAs("SHOP", "Action=CreateQueue&QueueName=shop-2", "403 OverLimit")
		if got := g.process.serverOptions().KeyLimits["SHOP"].RequestBytes; got != 8<<20 {
			t.Errorf("the key may have %d bytes in flight, want 8 MiB", got)
		}

		g.wantAs("LISTER", "Action=PurgeQueue&QueueUrl=shop", "403 AccessDenied")
		testcheck.Sleep(time.Second)
		g.wantAs("LISTER", listQueues, "200")
		g.wantAs("LISTER", listQueues, "200")
		g.wantAs("LISTER", listQueues, "403 RequestThrottled")
	})
}

func TestChangedKeysApplyWithoutARestart(t *testing.T) {
	t.Parallel()
	const unknown = "403 InvalidClientTokenId"
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	writeFile(t, keys, "keys: [{access_key_id: OLD, secret: hush}]\n...\n")

	withFlags(t, []string{"--auth-mode=sigv4", "--auth-keys-file", keys}, func(t *testing.T, g *embeddedGateway) {
		p := g.process
		testcheck.Must(t, p.watchFiles(t.Context()))
		replace := func(content, failing string) {
			t.Helper()
			writeFile(t, keys, content)
			testcheck.Elapse(2 * watchInterval)
			wantResponse(t, p.adminServer, adminRequest("GET /metrics"), `200 sqsgate_file_failing{file="auth-keys-file"} `+failing)
		}

		const rotated = "keys: [{access_key_id: NEW, secret: hush, limits: {requests_per_second: 1}}]\n"
		replace(rotated, "1") // The end marker is missing.
		g.wantAs("OLD", listQueues, "200")
		g.wantAs("NEW", listQueues, unknown)

		replace("keys: [{access_key_id: NEW, secret: hush, queues: [orders]}]\n...\n", "1") // The name could be a prefix.
		g.wantAs("OLD", listQueues, "200")
		g.wantAs("NEW", listQueues, unknown)

		replace(rotated+"...\n", "0")
		g.wantAs("OLD", listQueues, unknown)
		g.wantAs("NEW", listQueues, "200")
		g.wantAs("NEW", listQueues, "403 RequestThrottled")

		replace("keys: []\n...\n", "0")
		g.wantAs("NEW", listQueues, unknown)
		wantResponse(t, p.sqsServer, formRequest(listQueues), "403 MissingAuthenticationToken")

		cfg := p.cfg
		cfg.Auth.Keys = config.Keys{{AccessKeyID: "INLINE", Secret: "hush"}}
		p.reload(cfg)
		g.wantAs("INLINE", listQueues, "200")

		cfg.Auth.Keys = nil
		p.reload(cfg)
		g.wantAs("INLINE", listQueues, unknown)
	})
}

func TestPoliciesSeeConstantKeysAndOnlyListedProxies(t *testing.T) {
	t.Parallel()
	const policy = `{"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "sqs:SendMessage", "Condition": {
		"StringEquals": {"aws:PrincipalOrgID": "o-1"}, "NotIpAddress": {"aws:SourceIp": "192.0.2.7"}}}]}`

	for proxies, want := range map[string]string{"": "403", "--trusted-proxies=127.0.0.2": "403", "--trusted-proxies=127.0.0.1": "200"} {
		flags := strings.Fields("--auth-policies=enforce --auth-condition-keys=aws:PrincipalOrgID=o-1 " + proxies)
		withFlags(t, flags, func(t *testing.T, g *embeddedGateway) {
			g.call("CreateQueue", "q", map[string]any{"QueueName": "q", "Attributes": map[string]string{"Policy": policy}}, nil)

			r := formRequest("Action=SendMessage&QueueUrl=q&MessageBody=m")
			r.Header.Set("X-Forwarded-For", "192.0.2.7")
			wantResponse(t, g.process.sqsServer, r, want)
		})
	}
}

// The test is not parallel, because its signal reaches the whole process.
func TestAuditLogCoversEveryPortAndIsReopened(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "audit.jsonl")
	keys := filepath.Join(dir, "keys.yaml")
	writeFile(t, keys, "keys: [{access_key_id: A, secret: hush}, {access_key_id: B, secret: hush}]\n...\n")
	p := startProcess(t, "--in-memory", "--audit-log", path, "--admin-token", adminToken, "--auth-mode=sigv4", "--auth-keys-file", keys)

	wantResponse(t, p.sqsServer, formRequest(listQueues), "403")
	wantResponse(t, p.adminServer, adminRequest("GET /api/queues", "X-Forwarded-For", "192.0.2.7"), "401")
	wantResponse(t, p.adminServer, adminRequest("GET /ui/", "Authorization", "Bearer wrong"), "401")
	writeFile(t, keys, "keys: [{access_key_id: B, secret: hush, queues: [=q]}, {access_key_id: C, secret: hush}]\n...\n")
	testcheck.Must(t, p.keys.reloadFile())
	awaitRecords(t, path, "Start", "MissingAuthenticationToken", "/api/queues", "192.0.2.7", "/ui/", "RevokeKey", "ChangeKey", "AddKey")
	if records := readFile(t, path); strings.Contains(records, "hush") {
		t.Errorf("the log has a secret: %s", records)
	}

	testcheck.Must(t, os.Rename(path, path+".1"))
	signalSelf(t, syscall.SIGHUP)
	testcheck.EventuallySucceeds(t, 20*time.Second, "the log is reopened", func() error {
		_, err := os.Stat(path)
		return err
	})
}

// awaitRecords waits until an audit log contains all the texts.
func awaitRecords(t *testing.T, path string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		testcheck.Eventually(t, 10*time.Second, "the audit log has "+text, func() bool { return strings.Contains(readFile(t, path), text) })
	}
}

func TestTopicPortHidesTheStateOfTheGateway(t *testing.T) {
	t.Parallel()
	p := startProcess(t, "--in-memory")
	plain := insecure.NewCredentials()
	testcheck.Must(t, createTopicAt(t, p.addresses().Topic, plain, "/local/q"))
	if err := createTopicAt(t, p.addresses().Topic, plain, "/local/"+p.cfg.StateRoot+"/q"); err == nil {
		t.Error("a client has created a topic in the state root")
	}
}

// createTopicAt calls the Topic API without a login.
func createTopicAt(t *testing.T, address string, transport credentials.TransportCredentials, path string) error {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(transport), grpc.WithNoProxy())
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, conn.Close()) }()

	response, err := Ydb_Topic_V1.NewTopicServiceClient(conn).CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: path})
	return ydb.Operation(response.GetOperation(), err, nil)
}
