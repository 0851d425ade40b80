package main

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"sqsgate/cluster/peers"
	"sqsgate/config"
	"sqsgate/internal/certs/testca"
	"sqsgate/internal/format"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// tlsFiles are the files of a server's certificate and of the CA that has issued it.
type tlsFiles struct {
	*testca.CA
	cert, key, ca string
}

func newTLSFiles(t *testing.T) tlsFiles {
	t.Helper()
	dir := t.TempDir()
	f := tlsFiles{CA: testca.New(), cert: filepath.Join(dir, "tls.crt"), key: filepath.Join(dir, "tls.key"), ca: filepath.Join(dir, "ca.crt")}
	testcheck.Must(t, f.Issue("server").Write(f.cert, f.key))
	writeFile(t, f.ca, string(f.PEM))
	return f
}

// flags returns the flags for the certificate and the key, with each of the prefixes.
func (f tlsFiles) flags(prefixes ...string) (flags []string) {
	for _, prefix := range prefixes {
		flags = append(flags, prefix+"-cert", f.cert, prefix+"-key", f.key)
	}
	return flags
}

// statusOverTLS returns the status of a GET request, or 0 if the connection fails.
func statusOverTLS(t *testing.T, port net.Listener, path string, settings *tls.Config) int {
	t.Helper()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: settings, DisableKeepAlives: true}, Timeout: time.Minute}
	response, err := client.Get("https://" + port.Addr().String() + path)
	if err != nil {
		return 0
	}

	testcheck.Must(t, response.Body.Close())
	return response.StatusCode
}

func TestHTTPPortsRequireClientCertificates(t *testing.T) {
	t.Parallel()
	f := newTLSFiles(t)
	auditLog := filepath.Join(t.TempDir(), "audit.jsonl")
	flags := append(f.flags("--sqs-tls", "--admin-tls"), "--sqs-tls-client-ca", f.ca, "--admin-tls-client-ca", f.ca)
	p := startProcess(t, append(flags, "--in-memory", "--audit-log", auditLog)...)

	for name, tt := range map[string]struct {
		client *tls.Config
		want   []int
	}{
		"a valid certificate":         {f.Client(f.Issue("client")), []int{200, 200, 200}},
		"no certificate":              {f.Client(), []int{0, 403, 200}},
		"a certificate of another CA": {f.Client(testca.New().Issue("client")), []int{0, 0, 0}},
	} {
		got := []int{
			statusOverTLS(t, p.sqs, "/?"+listQueues, tt.client),
			statusOverTLS(t, p.admin, "/api/queues", tt.client),
			statusOverTLS(t, p.admin, "/healthz", tt.client),
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("with %s, SQS, the admin API and the health check respond with %v, want %v", name, got, tt.want)
		}
	}
	awaitRecords(t, auditLog, "didn't provide a certificate", "unknown authority", "missing client certificate")
}

func TestTopicPortRequiresTLSAndALogin(t *testing.T) {
	t.Parallel()
	f := newTLSFiles(t)
	p := startProcess(t, append(f.flags("--tls"), "--in-memory", "--topicd-user=app", "--topicd-password=hush")...)
	if err := createTopicAt(t, p.addresses().Topic, credentials.NewTLS(f.Client()), "/local/q"); status.Code(err) != codes.Unauthenticated {
		t.Errorf("a call without a login returned %v, want a denial", err)
	}
}

func TestPeerPortRequiresItsSecretAndACertificate(t *testing.T) {
	t.Parallel()
	const secret = "a secret of gateways"
	f := newTLSFiles(t)
	secretFile := filepath.Join(t.TempDir(), "secret")
	writeFile(t, secretFile, secret)
	database, _ := startCluster(t, topicd.Options{})
	flags := append(f.flags("--peer-tls"), "--peer-tls-ca", f.ca, "--peer-secret-file", secretFile)
	p := startProcess(t, append(flags, "--ydb", database, "--peer-listen=127.0.0.1:0")...)
	_, id := p.membership.cluster.Members()

	certified := f.Client(f.Issue("peer"))
	for name, tt := range map[string]struct {
		secret   string
		client   *tls.Config
		accepted bool
	}{
		"both":           {secret, certified, true},
		"another secret": {"the secret of others", certified, false},
		"no certificate": {secret, f.Client(), false},
		"no TLS":         {secret, nil, false},
	} {
		o := peers.Options{
			Database: "/local", StateRoot: p.cfg.StateRoot, Name: "other", Min: uint32(format.Latest), Max: uint32(format.Latest),
			Secrets: [][]byte{[]byte(tt.secret)}, TLS: tt.client,
		}
		if err := peers.Probe(t.Context(), o, p.membership.address, id[:]); (err == nil) != tt.accepted {
			t.Errorf("with %s, the handshake returned %v", name, err)
		}
	}
}

func TestPeerCertificateThatOtherGatewaysReject(t *testing.T) {
	t.Parallel()
	f := newTLSFiles(t)
	database, _ := startCluster(t, topicd.Options{})
	p := startProcess(t, append(f.flags("--peer-tls"), "--peer-tls-ca", f.ca, "--ydb", database, "--peer-listen=127.0.0.1:0")...)
	warnings := func(advertise string) string {
		command := checkCommand{Offline: true}
		command.Config = p.cfg
		command.Peer.Advertise = advertise

		var all strings.Builder
		testcheck.Must(t, command.check(t.Context(), io.Discard, func(text string) { all.WriteString(text) }))
		return all.String()
	}

	if got := warnings("127.0.0.1:1"); strings.Contains(got, "--peer-tls-cert") {
		t.Errorf("the check warns of a valid certificate: %s", got)
	}
	if got := warnings("192.0.2.1:1"); !strings.Contains(got, "--peer-tls-cert") || !strings.Contains(got, "not 192.0.2.1") {
		t.Errorf("with another address, the check warns: %s", got)
	}

	testcheck.Must(t, testca.New().Issue("renewed").Write(f.cert, f.key))
	if _, err := p.certs.peer.Reload(); err == nil || p.certs.peer.Leaf().Subject.CommonName != "server" {
		t.Errorf("a certificate of another CA was loaded: %v", err)
	}
}

func TestRenewedCertificatesAreLoaded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTLSFiles(t)
		flags := append(f.flags("--sqs-tls", "--admin-tls", "--tls"), "--in-memory", "--topic-listen=127.0.0.1:0")
		p := startInBubble(t, (*gatewayProcess).connect, flags...).process
		testcheck.Must(t, p.watchFiles(t.Context()))

		testcheck.Must(t, f.Issue("renewed").Write(f.cert, f.key))
		testcheck.Elapse(watchInterval)

		for _, c := range []certificate{p.certs.sqs, p.certs.admin, p.certs.topic} {
			if name := c.Leaf().Subject.CommonName; name != "renewed" {
				t.Errorf("the port %s has the certificate %q", c.port, name)
			}
		}
	})
}

func TestSeparateTopicServerUsesAndReloadsItsCertificate(t *testing.T) {
	t.Parallel()
	first, second := newTLSFiles(t), newTLSFiles(t)
	ready := filepath.Join(t.TempDir(), "ready")
	cfg := served(t, append(first.flags("--tls"), "--in-memory", "--ready-file", ready)...)
	log := new(testcheck.Log)
	reloads := make(chan config.Config, 1)
	done := make(chan error, 1)
	go func() { done <- runTopicd(t.Context(), cfg, slog.New(slog.NewTextHandler(log, nil)), reloads) }()
	t.Cleanup(func() { testcheck.Must(t, <-done) })

	testcheck.Eventually(t, 20*time.Second, "the start", func() bool { return log.Has("msg=ready") })
	var listening addresses
	testcheck.Must(t, json.Unmarshal([]byte(readFile(t, ready)), &listening))
	testcheck.Must(t, createTopicAt(t, listening.Topic, credentials.NewTLS(first.Client()), "/local/first"))
	if !log.Has("TLS certificate loaded") {
		t.Error("the certificate's files are not watched")
	}

	changed := cfg
	changed.TLSCert, changed.TLSKey = second.cert, second.key
	reloads <- changed
	testcheck.Eventually(t, 20*time.Second, "the reload", func() bool { return log.Has("settings reloaded") })
	testcheck.Must(t, createTopicAt(t, listening.Topic, credentials.NewTLS(second.Client()), "/local/second"))
}
