package ydb

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb/cloud"
)

// logins returns, for each kind of credentials, options that point at fakes served by an issuer,
// and the host of the token service.
func logins() map[string]func(t *testing.T, i *issuer, cluster string) (Options, string) {
	return map[string]func(*testing.T, *issuer, string) (Options, string){
		"user with an empty password": func(_ *testing.T, _ *issuer, cluster string) (Options, string) {
			return Options{User: "root"}, cluster
		},
		"service account": func(t *testing.T, i *issuer, _ string) (Options, string) {
			t.Helper()
			cert := newSelfSigned(t, "127.0.0.1", time.Hour)
			host := i.serveGRPC(t, &server{}, cert.serverConfig())
			return Options{ServiceAccountKeyFile: tempFile(t, serviceAccountKey(t)), IAMEndpoint: host, CAFile: cert.certFile}, host
		},
		"metadata": func(t *testing.T, i *issuer, _ string) (Options, string) {
			t.Helper()
			s := i.serveHTTP(t)
			return Options{Metadata: true, MetadataURL: s.URL}, s.Listener.Addr().String()
		},
		"OAuth 2.0": func(t *testing.T, i *issuer, _ string) (Options, string) {
			t.Helper()
			s := i.serveHTTP(t)
			return Options{OAuth2KeyFile: tempFile(t, oauth2Key(s.URL))}, s.Listener.Addr().String()
		},
	}
}

func wantTicket(t *testing.T, c *Conn, s *server, suffix string) {
	t.Helper()
	testcheck.EventuallySucceeds(t, 10*time.Second, "a call with "+suffix, func() error {
		if err := drop(t.Context(), c); err != nil {
			return err
		}
		if got := strings.Join(s.header.Load().Get("x-ydb-auth-ticket"), ","); !strings.HasSuffix(got, suffix) {
			return fmt.Errorf("ticket %q", got)
		}
		return nil
	})
}

// wantNotReady waits for a reason that contains all texts, and checks that calls may be retried.
func wantNotReady(t *testing.T, c *Conn, texts ...string) {
	t.Helper()
	testcheck.EventuallySucceeds(t, 10*time.Second, fmt.Sprint("a reason with ", texts), func() error {
		err := c.Ready()
		if err == nil {
			return errors.New("ready")
		}
		for _, text := range texts {
			if !strings.Contains(err.Error(), text) {
				return err
			}
		}
		t.Log(err)
		wantNoSecret(t, err.Error())
		return nil
	})
	if err := drop(t.Context(), c); !Retryable(err) {
		t.Errorf("a call is not retryable: %v", err)
	}
}

func wantNoSecret(t *testing.T, text string) {
	t.Helper()
	for _, secret := range []string{"hush", ".token", "BEGIN", " at `"} {
		if strings.Contains(text, secret) {
			t.Errorf("%q in %s", secret, text)
		}
	}
}

func TestCredentialsRevokedAndRestored(t *testing.T) {
	t.Parallel()
	for name, login := range logins() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i, s, log := &issuer{}, &server{}, new(testcheck.Log)
			cluster := i.serveGRPC(t, s, nil)
			o, host := login(t, i, cluster)
			o.DSN, o.Logger = "grpc://"+cluster+"/?database=/local", slog.New(slog.NewTextHandler(log, nil))
			c := dial(t, o)
			wantTicket(t, c, s, "token0")

			i.revoked.Store(true)
			s.rejected.Store(true)
			wantNotReady(t, c, "token has expired", "cannot get a token", host)

			s.rejected.Store(false) // the last token is accepted again, while refreshes still fail
			testcheck.EventuallySucceeds(t, 10*time.Second, "ready", c.Ready)
			wantTicket(t, c, s, "token0")

			i.generation.Store(1)
			i.revoked.Store(false)
			wantTicket(t, c, s, "token1")
			if text := log.String(); strings.Count(text, "token refresh failed") != 1 {
				t.Errorf("log:\n%s", text)
			}
			wantNoSecret(t, log.String())
		})
	}
}

func TestTokenServiceHangs(t *testing.T) {
	t.Parallel()
	// The cases only wait, so they all run at once, whatever the limit of parallel tests.
	var running sync.WaitGroup
	for name, login := range logins() {
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				i, s := &issuer{}, &server{}
				i.hangs.Store(true)
				cluster := i.serveGRPC(t, s, nil)
				o, host := login(t, i, cluster)
				o.DSN = "grpc://" + cluster + "/local"
				c := dial(t, o)
				wantNotReady(t, c, "no token within", host)
				i.hangs.Store(false)
				wantTicket(t, c, s, "token0")
			})
		})
	}
	running.Wait()
}

func TestIAMCertificateIsVerified(t *testing.T) {
	i := &issuer{}
	host := i.serveGRPC(t, &server{}, newSelfSigned(t, "127.0.0.1", time.Hour).serverConfig())
	c := dial(t, Options{DSN: "grpc://" + i.serveGRPC(t, &server{}, nil) + "/local", ServiceAccountKey: serviceAccountKey(t), IAMEndpoint: host})
	wantNotReady(t, c, host, "unknown authority")
}

func TestTokenFileIsReadAgain(t *testing.T) {
	t.Parallel()
	s, log, path := &server{}, new(testcheck.Log), tempFile(t, "one\n")
	c := dial(t, Options{DSN: "grpc://" + new(issuer).serveGRPC(t, s, nil) + "/local", TokenFile: path, Logger: slog.New(slog.NewTextHandler(log, nil))})
	wantTicket(t, c, s, "one")
	rewrite(t, path, "two")
	wantTicket(t, c, s, "two")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	testcheck.EventuallySucceeds(t, 10*time.Second, "the failure is logged", func() error {
		if !strings.Contains(log.String(), path) {
			return errors.New(log.String())
		}
		return nil
	})
	wantTicket(t, c, s, "two")
}

func TestBadCredentialFiles(t *testing.T) {
	const unused = "127.0.0.1:1" // CheckOptions connects to nothing
	account, oauth2 := tempFile(t, serviceAccountKey(t)), tempFile(t, oauth2Key("http://"+unused))
	text, noKey := tempFile(t, "hush\nhush"), tempFile(t, `{"id":"k","service_account_id":"a","private_key":"hush"}`)
	badType := tempFile(t, strings.Replace(oauth2Key("http://"+unused), "FIXED", "JWT", 1))
	good, expired := newSelfSigned(t, "127.0.0.1", time.Hour), newSelfSigned(t, "127.0.0.1", -time.Hour)
	for _, test := range []struct {
		options    Options
		file, want string
	}{
		{Options{ServiceAccountKeyFile: oauth2}, oauth2, "this is an OAuth 2.0 key file"},
		{Options{ServiceAccountKeyFile: text}, text, "JSON"},
		{Options{ServiceAccountKeyFile: noKey}, noKey, "RSA key"},
		{Options{OAuth2KeyFile: account}, account, "this is a service account key"},
		{Options{OAuth2KeyFile: good.keyFile}, good.keyFile, "JSON"},
		{Options{OAuth2KeyFile: badType}, badType, "private-key"},
		{Options{TokenFile: account}, account, "not a key"},
		{Options{TokenFile: good.keyFile}, good.keyFile, "not a key"},
		{Options{CertFile: expired.certFile, KeyFile: expired.keyFile}, expired.certFile, "expired"},
		{Options{CertFile: good.certFile, KeyFile: expired.keyFile}, expired.keyFile, "does not match"},
	} {
		test.options.DSN, test.options.IAMEndpoint = "grpcs://"+unused+"/local", unused
		test.options.Cloud = cloud.Logins{}
		text := fmt.Sprint(CheckOptions(test.options))
		if !strings.Contains(text, test.file) || !strings.Contains(text, test.want) {
			t.Errorf("got %s, want the file and %q", text, test.want)
		}
		wantNoSecret(t, text)
	}
}

func TestBadServerCertificateIsNamed(t *testing.T) {
	for want, cert := range map[string]selfSigned{
		"certificate has expired": newSelfSigned(t, "127.0.0.1", -time.Hour),
		"valid for 127.0.0.2":     newSelfSigned(t, "127.0.0.2", time.Hour),
	} {
		host := new(issuer).serveGRPC(t, &server{}, cert.serverConfig())
		wantNotReady(t, dial(t, Options{DSN: "grpcs://" + host + "/local", CAFile: cert.certFile}), host, want)
	}
}

func TestClientCertificateIsReloaded(t *testing.T) {
	own, trusted, first := newSelfSigned(t, "127.0.0.1", time.Hour), newSelfSigned(t, "127.0.0.3", time.Hour), newSelfSigned(t, "127.0.0.4", time.Hour)
	config, s := own.serverConfig(), &server{}
	config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
	config.ClientCAs.AddCert(trusted.pair.Leaf)
	c := dial(t, Options{
		DSN: "grpcs://" + new(issuer).serveGRPC(t, s, config) + "/local", Balancer: BalancerSingle,
		CAFile: own.certFile, CertFile: first.certFile, KeyFile: first.keyFile,
	})
	wantNotReady(t, c, "tls: ")
	if err := errors.Join(os.Rename(trusted.certFile, first.certFile), os.Rename(trusted.keyFile, first.keyFile)); err != nil {
		t.Fatal(err)
	}
	wantTicket(t, c, s, "")
}

func TestBalancers(t *testing.T) {
	// Discovery at the address in the DSN names only another node.
	entry, other := &server{}, &server{}
	new(issuer).serveGRPC(t, other, nil)
	entry.port = other.port
	dsn := "grpc://" + new(issuer).serveGRPC(t, entry, nil) + "/local"
	for balancer, want := range map[Balancer]*server{BalancerRandom: other, BalancerNearestDC: other, BalancerSingle: entry} {
		entry.request.Store(nil)
		other.request.Store(nil)
		c := dial(t, Options{DSN: dsn, Balancer: balancer})
		testcheck.EventuallySucceeds(t, 10*time.Second, "ready", c.Ready)
		if err := drop(t.Context(), c); err != nil || want.request.Load() == nil {
			t.Errorf("%s: the call did not reach the expected node (%v)", balancer, err)
		}
	}
	wantNotReady(t, dial(t, Options{DSN: dsn + "x", Balancer: BalancerSingle}), "database is not there")
}

func TestDriverErrorsAreRetryable(t *testing.T) {
	if err := withStatus(t.Context(), errors.New("no endpoints at `balancer.go:599`")); !Retryable(err) || err.Error() != "no endpoints" {
		t.Errorf("got %v, retryable: %v", err, Retryable(err))
	}
}
