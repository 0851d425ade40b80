package certs_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/certs"
	"sqsgate/internal/testing/testcheck"
)

const peerHost = "gw1.sqsgate.test"

// bubbleStart is when virtual time begins.
var bubbleStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

type issued struct {
	cert *x509.Certificate
	key  ed25519.PrivateKey
}

// issue makes a certificate for peerHost and both usages, unless change alters it. by is nil for a self-signed one.
func issue(t *testing.T, by *issued, change func(*x509.Certificate)) *issued {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	testcheck.Must(t, err)
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: rand.Text()}, DNSNames: []string{peerHost},
		NotBefore: bubbleStart.Add(-time.Hour), NotAfter: bubbleStart.Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if change != nil {
		change(c)
	}
	if by == nil {
		by = &issued{c, key}
	}
	raw, err := x509.CreateCertificate(rand.Reader, c, by.cert, public, by.key)
	testcheck.Must(t, err)
	c, err = x509.ParseCertificate(raw)
	testcheck.Must(t, err)
	return &issued{c, key}
}

func asAuthority(c *x509.Certificate) {
	c.IsCA = true
	c.BasicConstraintsValid = true
	c.KeyUsage = x509.KeyUsageCertSign
	c.ExtKeyUsage = nil
}

func usableFor(usages ...x509.ExtKeyUsage) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.ExtKeyUsage = usages }
}

func writePeerFiles(t *testing.T, dir string, chain, trusted []*issued) certs.Files {
	t.Helper()
	f := certs.Files{Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key"), CA: filepath.Join(dir, "ca")}
	for path, list := range map[string][]*issued{f.Cert: chain, f.CA: trusted} {
		var text []byte
		for _, c := range list {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw})...)
		}
		testcheck.Must(t, os.WriteFile(path, text, 0o600))
	}
	key, err := x509.MarshalPKCS8PrivateKey(chain[0].key)
	testcheck.Must(t, err)
	testcheck.Must(t, os.WriteFile(f.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	return f
}

// connectsToItself makes a real handshake in which both ends use the files.
func connectsToItself(f certs.Files) bool {
	s, err := certs.Load(f)
	if err != nil {
		return false
	}
	config := s.Mutual()
	config.ServerName = peerHost
	near, far := net.Pipe()
	_ = near.SetDeadline(time.Now().Add(2 * time.Second)) // An alert can block on a pipe.
	served := make(chan error)
	go func() {
		err := tls.Server(far, config).Handshake()
		served <- errors.Join(err, far.Close())
	}()
	client := tls.Client(near, config)
	if err = client.Handshake(); err == nil {
		_, _ = client.Read(make([]byte, 1)) // ends when the server closes
	}
	return errors.Join(err, near.Close(), <-served) == nil
}

func TestReloadAcceptsExactlyWhatPeersAccept(t *testing.T) {
	t.Parallel()
	first, second, stranger := issue(t, nil, asAuthority), issue(t, nil, asAuthority), issue(t, nil, asAuthority)
	middle, pinned := issue(t, first, asAuthority), issue(t, nil, nil)
	trusted := []*issued{first, second, pinned}

	for name, c := range map[string]struct {
		chain []*issued
		works bool
	}{
		"second CA of the bundle": {[]*issued{issue(t, second, nil)}, true},
		"no extended key usage":   {[]*issued{issue(t, first, usableFor())}, true},
		"any usage":               {[]*issued{issue(t, first, usableFor(x509.ExtKeyUsageAny))}, true},
		"intermediate and root":   {[]*issued{issue(t, middle, nil), middle, first}, true},
		"self-signed and trusted": {[]*issued{pinned}, true},
		"wildcard":                {[]*issued{issue(t, first, func(c *x509.Certificate) { c.DNSNames = []string{"*.sqsgate.test"} })}, true},
		"no intermediate":         {[]*issued{issue(t, middle, nil)}, false},
		"no clientAuth":           {[]*issued{issue(t, first, usableFor(x509.ExtKeyUsageServerAuth))}, false},
		"no serverAuth":           {[]*issued{issue(t, first, usableFor(x509.ExtKeyUsageClientAuth))}, false},
		"unknown CA":              {[]*issued{issue(t, stranger, nil)}, false},
		"new self-signed":         {[]*issued{issue(t, nil, nil)}, false},
		"other host":              {[]*issued{issue(t, first, func(c *x509.Certificate) { c.DNSNames = []string{"other.test"} })}, false},
		"not valid yet":           {[]*issued{issue(t, first, func(c *x509.Certificate) { c.NotBefore = bubbleStart.Add(time.Minute) })}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				s, err := certs.Load(writePeerFiles(t, dir, []*issued{issue(t, first, nil)}, trusted))
				testcheck.Must(t, err)
				testcheck.Must(t, s.ExpectPeers(peerHost))

				connects := connectsToItself(writePeerFiles(t, dir, c.chain, trusted))
				if changed, err := s.Reload(); changed != c.works || connects != c.works {
					t.Errorf("replaced: %v (%v); connects: %v; want %v", changed, err, connects, c.works)
				}
			})
		})
	}
}

// The other gateways may already trust a CA that this one has not loaded, so an expired certificate is the worse choice.
func TestReloadDoesNotKeepAnExpiredPeerCertificate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first, second, dir := issue(t, nil, asAuthority), issue(t, nil, asAuthority), t.TempDir()
		old := issue(t, first, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(time.Minute) })
		s, err := certs.Load(writePeerFiles(t, dir, []*issued{old}, []*issued{first}))
		testcheck.Must(t, err)
		testcheck.Must(t, s.ExpectPeers(peerHost))

		writePeerFiles(t, dir, []*issued{issue(t, second, nil)}, []*issued{first, second})
		if changed, err := s.Reload(); changed || !errors.As(err, new(x509.UnknownAuthorityError)) || !s.Leaf().Equal(old.cert) {
			t.Errorf("while the certificate works: replaced: %v (%v)", changed, err)
		}

		testcheck.Sleep(2 * time.Minute)
		if changed, err := s.Reload(); !changed || err != nil {
			t.Errorf("after its expiry: replaced: %v (%v)", changed, err)
		}
	})
}
