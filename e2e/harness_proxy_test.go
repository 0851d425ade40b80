//go:build e2e

package e2e

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
)

// proxiedFleet is two gateways with TLS and access keys behind a proxy that runs a file of deploy/proxy.
type proxiedFleet struct {
	front    *secureGateway // has the files and the key; its SQS address is the proxy's
	database string
	gateways [2]*proc
	log      tail // of the gateways and the proxy
}

// newProxiedFleet starts the gateways, and reserves the proxy's address.
func newProxiedFleet(t *testing.T) *proxiedFleet {
	front := &secureGateway{t: t, dir: t.TempDir(), ca: testca.New()}
	front.proc = &proc{addr: addresses{SQS: testport.Reserve(t)}}
	front.key = front.addKey()

	pair := front.ca.Issue("proxy")
	testcheck.Must(t, pair.Write(front.file("proxy.crt"), front.file("proxy.key")))
	issuer := front.ca.Intermediate().Intermediate() // as in a company whose CA has three tiers
	testcheck.Must(t, issuer.Issue("gateway").Write(front.file("crt"), front.file("key")))
	front.write("proxy.pem", slices.Concat(pair.Cert, pair.Key))
	front.write("ca.crt", front.ca.PEM)

	store := launch(t, "topicd", new(tail), "topicd", "--topic-listen=127.0.0.1:0", "--data-dir", front.file("data"))
	t.Cleanup(store.kill)

	f := &proxiedFleet{front: front, database: "grpc://" + store.addr.Topic + "/local"}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log:\n%s", &f.log)
		}
	})
	for i := range f.gateways {
		f.gateways[i] = f.startGateway(t, addresses{SQS: testport.Reserve(t), Admin: testport.Reserve(t)})
	}
	return f
}

// startGateway starts a gateway with the default stop delay, and waits until /readyz succeeds.
func (f *proxiedFleet) startGateway(t *testing.T, at addresses) *proc {
	file := f.front.file
	gateway, err := launchCommand(t, "gateway", &f.log, "env", "-u", "SQSGATE_STOP_DELAY", binary, "serve",
		"--ydb", f.database, "--listen", at.SQS, "--admin-listen", at.Admin, "--peer-listen=127.0.0.1:0", "--peer-secret=the-secret-of-the-fleet",
		"--auth-mode=sigv4", "--auth-keys-file", file("keys"), "--trusted-proxies=127.0.0.1", "--audit-log", file("audit"),
		"--sqs-tls-cert", file("crt"), "--sqs-tls-key", file("key"), "--admin-tls-cert", file("crt"), "--admin-tls-key", file("key"))
	testcheck.Must(t, err)
	t.Cleanup(gateway.kill)

	testcheck.Eventually(t, readyTimeout, "the gateway is ready", func() bool {
		status, _ := f.getAdmin(gateway, "/readyz")
		return status == http.StatusOK
	})
	return gateway
}

func (f *proxiedFleet) getAdmin(gateway *proc, path string) (status int, body string) {
	direct := *f.front
	direct.proc = gateway
	return direct.get(direct.httpClient(true), path)
}

// findProxy returns the path of a proxy, or skips the test.
func findProxy(t *testing.T, name string) string {
	for _, candidate := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Skip(name + " is not installed")
	return ""
}

// nginxArguments runs nginx as one process, so that no worker outlives the test.
func (f *proxiedFleet) nginxArguments(t *testing.T) []string {
	var tempPaths strings.Builder // Only root can write to the default ones.
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		tempPaths.WriteString(kind + "_temp_path " + f.front.file(kind) + ";")
	}

	path := f.localCopy(t, "nginx.conf", map[string]string{
		"listen 443":               "listen " + f.front.addr.SQS,
		"10.0.0.11:9324":           f.gateways[0].addr.SQS,
		"10.0.0.12:9324":           f.gateways[1].addr.SQS,
		"sqs.example.com":          "localhost",
		"/etc/nginx/tls":           f.front.dir,
		"/run/nginx.pid":           f.front.file("nginx.pid"),
		"/var/log/nginx/error.log": "stderr",
		"http {":                   "http {" + tempPaths.String(),
	})
	return []string{"-c", path, "-e", "stderr", "-g", "daemon off; master_process off;"}
}

func (f *proxiedFleet) haproxyArguments(t *testing.T) []string {
	server := func(gateway *proc) string {
		_, adminPort, err := net.SplitHostPort(gateway.addr.Admin)
		testcheck.Must(t, err)
		return gateway.addr.SQS + " port " + adminPort
	}

	path := f.localCopy(t, "haproxy.cfg", map[string]string{
		"bind :443":                "bind " + f.front.addr.SQS,
		"10.0.0.11:9324 port 9325": server(f.gateways[0]),
		"10.0.0.12:9324 port 9325": server(f.gateways[1]),
		"sqs.example.com":          "localhost",
		"/etc/haproxy/tls":         f.front.dir,
		"user haproxy":             "",
		"group haproxy":            "",

		// Give every version the default of HAProxy 3.3. The clients' host is not a DNS name of the gateways.
		"backend gateways\n    balance": "backend gateways\n    default-server sni req.hdr(host),field(1,:)\n    balance",
	})
	return []string{"-f", path, "-db"}
}

// localCopy copies a file of deploy/proxy with the test's addresses, paths and user, and returns the copy's path.
func (f *proxiedFleet) localCopy(t *testing.T, name string, replacements map[string]string) string {
	raw, err := os.ReadFile(filepath.Join("..", "deploy", "proxy", name))
	testcheck.Must(t, err)

	text := string(raw)
	for example, local := range replacements {
		if !strings.Contains(text, example) {
			t.Fatalf("%s does not contain %q", name, example)
		}
		text = strings.ReplaceAll(text, example, local)
	}
	for _, address := range regexp.MustCompile(`\d+(\.\d+){3}`).FindAllString(text, -1) {
		if address != "127.0.0.1" {
			t.Fatalf("%s would connect to %s", name, address)
		}
	}

	f.front.write(name, []byte(text))
	return f.front.file(name)
}

// startProxy runs a proxy until the test ends, and waits until it passes a signed request.
func (f *proxiedFleet) startProxy(t *testing.T, program string, args []string) {
	proxy := tiedCommand(t.Context(), program, args...)
	proxy.Stdout = &f.log
	proxy.Stderr = &f.log
	testcheck.Must(t, proxy.Start())
	t.Cleanup(func() { _ = proxy.Wait() }) // It was killed.

	client := f.front.sqs(f.front.httpClient(true), f.front.key)
	testcheck.EventuallySucceeds(t, 20*time.Second, "a signed request through the proxy", func() error {
		_, err := client.ListQueues(t.Context(), nil)
		return err
	})
}
