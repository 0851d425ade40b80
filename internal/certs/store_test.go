package certs

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
)

func newStore(t *testing.T, pair testca.Pair, ca []byte) (*Store, Files) {
	t.Helper()
	dir := t.TempDir()
	f := Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	testcheck.Must(t, pair.Write(f.Cert, f.Key))
	testcheck.Must(t, os.WriteFile(f.CA, ca, 0o600))
	s, err := Load(f)
	testcheck.Must(t, err)
	return s, f
}

// handshake returns the client's view of a connection and the server's error.
func handshake(t *testing.T, server, client *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, lis.Close()) }()
	result := make(chan error, 1)
	go func() {
		raw, err := lis.Accept()
		if err == nil {
			_, err = tls.Server(raw, server).Write([]byte{1})
			_ = raw.Close()
		}
		result <- err
	}()
	c, err := tls.Dial("tcp", lis.Addr().String(), client)
	if err != nil {
		return tls.ConnectionState{}, <-result
	}
	defer func() { _ = c.Close() }()
	_, _ = c.Read(make([]byte, 1)) // processes the session ticket
	return c.ConnectionState(), <-result
}

func TestBadReplacementKeepsThePreviousPair(t *testing.T) {
	ca, now := testca.New(), time.Now()
	next := ca.Issue("next")
	for name, c := range map[string]struct {
		pair testca.Pair
		part Part
		want string
	}{
		"expired":          {ca.IssueBetween("x", now.Add(-2*time.Hour), now.Add(-time.Hour)), PartCert, "expired at"},
		"not yet valid":    {ca.IssueBetween("x", now.Add(time.Hour), now.Add(2*time.Hour)), PartCert, "not valid before"},
		"mismatched":       {testca.Pair{Cert: next.Cert, Key: ca.Issue("x").Key}, PartKey, "does not match"},
		"empty":            {testca.Pair{}, PartCert, "no PEM certificate"},
		"swapped":          {testca.Pair{Cert: next.Key, Key: next.Cert}, PartCert, "no PEM certificate"},
		"cut key":          {testca.Pair{Cert: next.Cert, Key: next.Key[:100]}, PartKey, "PEM"},
		"cut intermediate": {testca.Pair{Cert: slices.Concat(next.Cert, ca.PEM[:100]), Key: next.Key}, PartCert, "ends inside"},
	} {
		t.Run(name, func(t *testing.T) {
			s, f := newStore(t, ca.Issue("first"), ca.PEM)
			testcheck.Must(t, c.pair.Write(f.Cert, f.Key))
			changed, err := s.Reload()
			bad, ok := errors.AsType[*Error](err)
			if changed || !ok || bad.Part != c.part || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), filepath.Dir(f.Cert)) {
				t.Fatalf("Reload: %t, %v; want an error about the %s with %q", changed, err, c.part, c.want)
			}
			state, err := handshake(t, s.Server(tls.NoClientCert), ca.Client())
			if err != nil || state.PeerCertificates[0].Subject.CommonName != "first" {
				t.Errorf("the previous pair is not served: %v", err)
			}
			testcheck.Must(t, next.Write(f.Cert, f.Key))
			if changed, err := s.Reload(); !changed || err != nil || s.Leaf().Subject.CommonName != "next" {
				t.Errorf("Reload of a valid pair: %t, %v", changed, err)
			}
		})
	}
}

// The kubelet updates a Secret volume by swapping the link ..data.
func TestReloadFollowsSwappedLinks(t *testing.T) {
	ca, dir := testca.New(), t.TempDir()
	in := func(parts ...string) string { return filepath.Join(append([]string{dir}, parts...)...) }
	publish := func(name string) {
		testcheck.Must(t, os.Mkdir(in(name), 0o700))
		testcheck.Must(t, ca.Issue(name).Write(in(name, "crt"), in(name, "key")))
		testcheck.Must(t, os.Symlink(name, in("..data_tmp")))
		testcheck.Must(t, os.Rename(in("..data_tmp"), in("..data")))
	}
	publish("one")
	testcheck.Must(t, os.Symlink("..data/crt", in("crt")))
	testcheck.Must(t, os.Symlink("..data/key", in("key")))
	s, err := Load(Files{Cert: in("crt"), Key: in("key")})
	testcheck.Must(t, err)
	if changed, err := s.Reload(); changed || err != nil {
		t.Errorf("Reload without a change: %t, %v", changed, err)
	}
	publish("two")
	if changed, err := s.Reload(); !changed || err != nil || s.Leaf().Subject.CommonName != "two" {
		t.Errorf("Reload after the swap: %t, %v", changed, err)
	}
}

func TestExpiryInUseIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := testca.New()
		s, _ := newStore(t, ca.IssueBetween("short", time.Now(), time.Now().Add(time.Hour)), ca.PEM)
		testcheck.Sleep(2 * time.Hour)
		if _, err := s.Reload(); err == nil || !strings.Contains(err.Error(), "expired at") {
			t.Errorf("Reload: %v", err)
		}
	})
}

func TestReplacedClientCAAppliesToResumedSessions(t *testing.T) {
	ca, other := testca.New(), testca.New()
	s, f := newStore(t, ca.Issue("server"), ca.PEM)
	server, client := s.Server(tls.RequireAndVerifyClientCert), ca.Client(ca.Issue("client"))
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for _, resumed := range []bool{false, true} {
		if state, err := handshake(t, server, client); err != nil || state.DidResume != resumed {
			t.Fatalf("handshake: %v, resumed %t, want %t", err, state.DidResume, resumed)
		}
	}
	testcheck.Must(t, os.WriteFile(f.CA, other.PEM, 0o600))
	_, err := s.Reload()
	testcheck.Must(t, err)
	if _, err := handshake(t, server, client); err == nil {
		t.Error("a client of the removed CA was accepted")
	}
	_, err = handshake(t, server, ca.Client(other.Issue("client")))
	testcheck.Must(t, err)
}

func TestVersions(t *testing.T) {
	ca := testca.New()
	s, _ := newStore(t, ca.Issue("server"), ca.PEM)
	for version, accepted := range map[uint16]bool{tls.VersionTLS11: false, tls.VersionTLS12: true, tls.VersionTLS13: true} {
		client := ca.Client(ca.Issue("client"))
		client.MinVersion, client.MaxVersion = version, version
		for _, server := range []*tls.Config{s.Server(tls.NoClientCert), s.Mutual()} {
			if _, err := handshake(t, server, client); (err == nil) != accepted {
				t.Errorf("%s: %v", tls.VersionName(version), err)
			}
		}
	}
}

func TestMutualFollowsReloads(t *testing.T) {
	ca := testca.New()
	s, f := newStore(t, ca.Issue("one"), ca.PEM)
	server, client := s.Mutual(), s.Mutual()
	client.ServerName = "localhost"
	testcheck.Must(t, ca.Issue("two").Write(f.Cert, f.Key))
	_, err := s.Reload()
	testcheck.Must(t, err)
	if state, err := handshake(t, server, client); err != nil || state.PeerCertificates[0].Subject.CommonName != "two" {
		t.Errorf("the new certificate is not in use: %v", err)
	}
	if _, err := handshake(t, server, ca.Client()); err == nil {
		t.Error("a client without a certificate was accepted")
	}
}

func TestKeyInPlaceOfPathIsNotQuoted(t *testing.T) {
	ca := testca.New()
	pair := ca.Issue("server")
	_, f := newStore(t, pair, ca.PEM)
	f.Key = string(pair.Key)
	if _, err := Load(f); err == nil || strings.Contains(err.Error(), "PRIVATE") {
		t.Errorf("Load: %v", err)
	}
}

// A store without a CA would accept every client.
func TestUnusableCAIsAnError(t *testing.T) {
	ca := testca.New()
	for name, spoil := range map[string]func(path string) error{
		"missing": os.Remove,
		"empty":   func(path string) error { return os.Truncate(path, 0) },
		"cut":     func(path string) error { return os.Truncate(path, 100) },
	} {
		s, f := newStore(t, ca.Issue("server"), ca.PEM)
		testcheck.Must(t, spoil(f.CA))

		_, loading := Load(f)
		_, reloading := s.Reload()
		for _, err := range []error{loading, reloading} {
			if bad, ok := errors.AsType[*Error](err); !ok || bad.Part != PartCA {
				t.Errorf("%s: got %v, want an error about the CA", name, err)
			}
		}
	}
}
