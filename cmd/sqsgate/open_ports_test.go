package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/mux"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"sqsgate/cluster/peers"
	"sqsgate/config"
	"sqsgate/internal/format"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// at is a listener that only has an address.
type at struct {
	net.Listener
	ip string
}

func (a at) Addr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(a.ip), Port: 1} }

func TestOpenPortsAreNamed(t *testing.T) {
	for _, tt := range []struct {
		name string
		ip   string
		set  func(*config.Config)
		want string // "" = no warning
	}{
		{"loopback", "127.0.0.1", func(*config.Config) {}, ""},
		{"loopback of IPv6", "::1", func(*config.Config) {}, ""},
		{"everywhere", "::", func(*config.Config) {}, "ports=\"[listen topic-listen admin-listen]\""},
		{"signatures", "0.0.0.0", func(c *config.Config) { c.Auth.Mode = config.AuthSigV4 }, ""},
		{"client certificates", "0.0.0.0", func(c *config.Config) { c.SQSTLS.ClientCA = "ca" }, ""},
		{"signatures and anonymous clients", "10.0.0.1", func(c *config.Config) { c.Auth.Mode, c.Topics.Anonymous = config.AuthSigV4, true }, "ports=[topic-listen]"},
		{"a user and a token", "10.0.0.1", func(c *config.Config) { c.Topics.User, c.AdminToken = "u", "t" }, "ports=[listen]"},
		{"all of it", "10.0.0.1", func(c *config.Config) { c.Auth.Mode, c.Topics.User, c.AdminToken = config.AuthSigV4, "u", "t" }, ""},
	} {
		var log bytes.Buffer
		p := gatewayProcess{log: slog.New(slog.NewTextHandler(&log, nil)), sqs: at{ip: tt.ip}, topic: at{ip: tt.ip}, admin: at{ip: tt.ip}}
		tt.set(&p.cfg)
		p.warnOfOpenPorts()
		if got := log.String(); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: the log says %q, want %q", tt.name, got, tt.want)
		}

		// sqsgate topicd names only its own port.
		log.Reset()
		warnOfOpenTopicPort(p.log, p.cfg, p.topic)
		if got, want := log.String(), strings.Contains(tt.want, "topic-listen"); strings.Contains(got, "ports=[topic-listen]") != want || (got != "") != want {
			t.Errorf("%s: the topic server logs %q", tt.name, got)
		}

		// sqsgate check names the same ports without listening.
		p.cfg.Listen = p.sqs.Addr().String()
		p.cfg.AdminListen = p.cfg.Listen
		p.cfg.TopicListen = p.cfg.Listen
		open := configuredOpenPorts(p.cfg)
		if len(open) == 0 && tt.want != "" || len(open) > 0 && !strings.Contains(tt.want, fmt.Sprint(open)) {
			t.Errorf("%s: the check names %v, want %q", tt.name, open, tt.want)
		}
	}
}

// keyFlags returns the flags of a server that requires the access key SHOP.
func keyFlags(t *testing.T) []string {
	t.Helper()
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	writeFile(t, keys, "keys: [{access_key_id: SHOP, secret: hush}]\n...\n")
	return []string{"--auth-mode=sigv4", "--auth-keys-file", keys}
}

func TestLockedPortsNameTheirSettingsToCommands(t *testing.T) {
	t.Parallel()
	p := startProcess(t, append(keyFlags(t), "--in-memory")...)
	wantResponse(t, p.sqsServer, signedForm(t, "SHOP", "sqs", "us-east-1", "Action=CreateQueue&QueueName=q"), "200")
	wantResponse(t, p.sqsServer, signedForm(t, "SHOP", "sqs", "us-east-1", "Action=SendMessage&QueueUrl=q&MessageBody=paid"), "200")

	for _, args := range [][]string{{"queues"}, {"peek", "q"}, {"gateways"}, {"backup", filepath.Join(t.TempDir(), "backup")}} {
		status, output := command(t, append(args, "--admin", p.addresses().Admin)...)
		if status == exitOK || !strings.Contains(output, "--admin-token-file") {
			t.Errorf("%s exits with %d and prints %q, want a failure that names --admin-token-file", args[0], status, output)
		}
	}

	wantResponse(t, p.sqsServer, signedForm(t, "SHOP", "sqs", "us-east-1", "Action=ReceiveMessage&QueueUrl=q&WaitTimeSeconds=20"), "200 paid")
}

func TestAnonymousTopicClientsOpenNoOtherPort(t *testing.T) {
	t.Parallel()
	p := startProcess(t, append(keyFlags(t), "--in-memory", "--topicd-anonymous")...)
	testcheck.Must(t, createTopicAt(t, p.addresses().Topic, insecure.NewCredentials(), "/local/q"))
	wantResponse(t, p.adminServer, adminRequest("GET /api/queues"), "403 --admin-token-file")
	wantResponse(t, p.sqsServer, formRequest(listQueues), "403 MissingAuthenticationToken")
}

// anonymousCall is a route or an RPC, and what a caller without credentials gets from it.
type anonymousCall struct {
	name     string
	rejected bool
	response string
}

// portWalks has a function for each field of addresses. It calls everything that the port's own routers and service
// descriptors list.
func portWalks() map[string]func(*testing.T, *gatewayProcess) []anonymousCall {
	return map[string]func(*testing.T, *gatewayProcess) []anonymousCall{
		"SQS": walkSQSPort, "Admin": walkAdminPort, "Topic": walkTopicPort, "Peer": walkPeerPort,
	}
}

func TestEveryRouteOfEveryPortNeedsACredential(t *testing.T) {
	t.Parallel()
	keys := keyFlags(t)
	f := newTLSFiles(t)
	database, _ := startCluster(t, topicd.Options{})

	// Only these may respond without a credential.
	public := []string{"GET /healthz", "HEAD /healthz", "GET /readyz", "HEAD /readyz", "GET /ui/static/", "POST /ui/static/"}
	withoutToken := append([]string{"GET /metrics"}, public...)
	withLogins := append([]string{"GET /ui/sign-in", "/Ydb.Auth.V1.AuthService/Login"}, public...)
	for _, redirect := range []string{"/", "/ui", "/ui/queues", "/ui/queues/"} {
		withLogins = append(withLogins, "GET "+redirect, "POST "+redirect)
	}

	for name, tt := range map[string]struct {
		flags    []string
		open     []string
		remedies map[string]string // what each rejection says, by port
	}{
		"access keys": {
			append([]string{"--in-memory"}, keys...), withoutToken,
			map[string]string{"SQS": "MissingAuthenticationToken", "Admin": "--admin-token-file", "Topic": "--topicd-user"},
		},
		"client certificates": {
			append(f.flags("--sqs-tls"), "--in-memory", "--sqs-tls-client-ca", f.ca), withoutToken,
			map[string]string{"Admin": "--admin-token-file", "Topic": "--topicd-user"},
		},
		"a credential for each port": {
			append([]string{"--in-memory", "--admin-token", adminToken, "--topicd-user=app", "--topicd-password=hush"}, keys...), withLogins,
			map[string]string{"Admin": "token", "Topic": "token"},
		},
		"several gateways": {
			append([]string{"--ydb", database, "--peer-listen=127.0.0.1:0", "--peer-secret", adminToken}, keys...), withoutToken,
			map[string]string{"Admin": "--admin-token-file"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startProcess(t, append(tt.flags, "--admin-profiles")...)

			var open []string
			for port, address := range reflect.ValueOf(p.addresses()).Fields() {
				if address.Kind() != reflect.String || address.IsZero() {
					continue
				}
				walk := portWalks()[port.Name]
				if walk == nil {
					t.Fatalf("portWalks lacks the port %s", port.Name)
				}

				calls := walk(t, p)
				if len(calls) == 0 {
					t.Errorf("the port %s lists no routes", port.Name)
				}
				for _, call := range calls {
					hasBody := !strings.HasPrefix(call.name, http.MethodHead)
					switch {
					case !call.rejected:
						open = append(open, call.name)
					case hasBody && !strings.Contains(call.response, tt.remedies[port.Name]):
						t.Errorf("%s: got %.300q, want a rejection with %q", call.name, call.response, tt.remedies[port.Name])
					}
				}
			}

			slices.Sort(open)
			if want := slices.Sorted(slices.Values(tt.open)); !slices.Equal(slices.Compact(open), want) {
				t.Errorf("without a credential, these respond:\n%q\nwant only:\n%q", open, want)
			}
		})
	}
}

// valueAt returns the value at a dotted path of field names, which may be unexported.
func valueAt(root any, path string) reflect.Value {
	v := reflect.ValueOf(root)
	for name := range strings.SplitSeq(path, ".") {
		v = readField(dereference(v), name)
	}
	return v
}

// callAnonymously sends a request, whose route is a method and a path. headers alternates between names and values.
func callAnonymously(t *testing.T, base, route, body string, headers ...string) anonymousCall {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(body))
	testcheck.Must(t, err)
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}

	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := transport.RoundTrip(r)
	if err != nil && r.URL.Scheme == "https" { // The handshake requires a certificate.
		return anonymousCall{name: route, rejected: true, response: err.Error()}
	}
	testcheck.Must(t, err)
	text, err := io.ReadAll(response.Body)
	testcheck.Must(t, err)
	testcheck.Must(t, response.Body.Close())

	rejected := response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden
	return anonymousCall{name: route, rejected: rejected, response: string(text)}
}

// walkSQSPort calls each action in each protocol. It also tries the path of the health check, which needs no signature.
func walkSQSPort(t *testing.T, p *gatewayProcess) (calls []anonymousCall) {
	t.Helper()
	base := schemeOf(p.certs.sqs) + "://" + p.addresses().SQS
	for table, version := range map[string]string{"routes": "2012-11-05", "snsRoutes": "2010-03-31"} {
		for action := range valueAt(p.server, table).Seq() {
			query := "Action=" + action.String() + "&Version=" + version
			calls = append(calls,
				callAnonymously(t, base, "GET /health?"+query, ""),
				callAnonymously(t, base, "POST /#"+action.String(), query, "Content-Type", "application/x-www-form-urlencoded"),
				callAnonymously(t, base, "POST /#"+action.String(), "{}",
					"Content-Type", "application/x-amz-json-1.0", "X-Amz-Target", "AmazonSQS."+action.String()),
			)
		}
	}
	return calls
}

func walkAdminPort(t *testing.T, p *gatewayProcess) (calls []anonymousCall) {
	t.Helper()
	// A variable becomes its first alternative, such as "messages", or else a queue's name.
	alternatives := regexp.MustCompile(`\{\w+:([\w-]+)[^}]*\}`)
	variable := regexp.MustCompile(`\{[^}]+\}`)
	call := func(template string, methods []string) {
		path := alternatives.ReplaceAllString(strings.TrimSuffix(template, "{$}"), "$1")
		path = variable.ReplaceAllString(path, "q")
		if len(methods) == 0 {
			methods = []string{http.MethodGet, http.MethodPost}
		}
		for _, method := range methods {
			calls = append(calls, callAnonymously(t, "http://"+p.addresses().Admin, method+" "+path, ""))
		}
	}

	router, _ := valueAt(p.adminServer, "Handler.next").Interface().(*mux.Router)
	testcheck.Must(t, router.Walk(func(route *mux.Route, _ *mux.Router, _ []*mux.Route) error {
		methods, _ := route.GetMethods() // A route without methods accepts all.
		template, err := route.GetPathTemplate()
		call(template, methods)
		return err
	}))

	for _, pattern := range consolePatterns(t, p) {
		words := strings.Fields(pattern)
		call(words[len(words)-1], words[:len(words)-1])
	}
	return calls
}

// consolePatterns reads the index of the console's http.ServeMux, which has no method that lists its patterns.
func consolePatterns(t *testing.T, p *gatewayProcess) (patterns []string) {
	t.Helper()
	add := func(list reflect.Value) {
		for _, pattern := range list.Seq2() {
			patterns = append(patterns, pattern.Elem().FieldByName("str").String())
		}
	}
	add(valueAt(p.console, "mux.index.multis"))
	for _, list := range valueAt(p.console, "mux.index.segments").Seq2() {
		add(list)
	}

	if !slices.Contains(patterns, "/ui/queues/{name}/messages") {
		t.Fatalf("the console's patterns %q lack the list of messages", patterns)
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

func walkTopicPort(t *testing.T, p *gatewayProcess) []anonymousCall {
	t.Helper()
	return callEachRPC(t, p.addresses().Topic, p.store, codes.Unauthenticated)
}

// walkPeerPort also tries the handshake, without which the port closes a connection.
func walkPeerPort(t *testing.T, p *gatewayProcess) []anonymousCall {
	t.Helper()
	_, id := p.membership.cluster.Members()
	o := peers.Options{Database: "/local", StateRoot: p.cfg.StateRoot, Name: "other", Min: uint32(format.Latest), Max: uint32(format.Latest)}
	err := peers.Probe(t.Context(), o, p.addresses().Peer, id[:])
	handshake := anonymousCall{name: "the peer handshake", rejected: err != nil && strings.Contains(err.Error(), "secret")}

	return append(callEachRPC(t, p.addresses().Peer, p.membership.server, codes.Unavailable), handshake)
}

// callEachRPC sends an empty request to each method of the gRPC server in the field grpc of owner.
func callEachRPC(t *testing.T, address string, owner any, rejection codes.Code) (calls []anonymousCall) {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, conn.Close()) }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	server, _ := valueAt(owner, "grpc").Interface().(*grpc.Server)
	for service, info := range server.GetServiceInfo() {
		for _, method := range info.Methods {
			name := "/" + service + "/" + method.Name
			result := status.Convert(conn.Invoke(ctx, name, new(emptypb.Empty), new(emptypb.Empty)))
			calls = append(calls, anonymousCall{name: name, rejected: result.Code() == rejection, response: result.Message()})
		}
	}
	return calls
}
