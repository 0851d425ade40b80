package testca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"slices"
	"time"
)

const lifetime = 30 * 24 * time.Hour

// CA issues ECDSA P-256 certificates.
type CA struct {
	// PEM is the certificate of the CA.
	PEM   []byte
	cert  *x509.Certificate
	key   *ecdsa.PrivateKey
	chain []byte // the certificates of this CA and those above it, except for the root, in PEM form
}

// Pair is a certificate and its private key in PEM form.
type Pair struct{ Cert, Key []byte }

// New creates a root CA.
func New() *CA { return newCA(nil) }

// Intermediate creates a CA below ca. The certificates that it issues include their chain.
func (ca *CA) Intermediate() *CA {
	child := newCA(ca)
	child.chain = slices.Concat(child.PEM, ca.chain)
	return child
}

// newCA creates a CA that parent signs, or a self-signed one if parent is nil.
func newCA(parent *CA) *CA {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "test CA " + rand.Text()}, NotBefore: time.Now().Add(-lifetime), NotAfter: time.Now().Add(lifetime),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if parent == nil {
		parent = &CA{cert: template, key: key}
	}

	der := must(x509.CreateCertificate(rand.Reader, template, parent.cert, &key.PublicKey, parent.key))
	return &CA{PEM: encode("CERTIFICATE", der), cert: must(x509.ParseCertificate(der)), key: key}
}

// Issue returns a server and client certificate for localhost and 127.0.0.1 with a common name.
func (ca *CA) Issue(name string) Pair {
	return ca.IssueBetween(name, time.Now().Add(-time.Hour), time.Now().Add(lifetime))
}

// IssueBetween issues a certificate that is valid from notBefore to notAfter.
func (ca *CA) IssueBetween(name string, notBefore, notAfter time.Time) Pair {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der := must(x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: notBefore, NotAfter: notAfter,
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, ca.cert, &key.PublicKey, ca.key))
	return Pair{Cert: slices.Concat(encode("CERTIFICATE", der), ca.chain), Key: encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))}
}

// Client returns the configuration of a client that trusts only this CA and presents the first of
// pairs, if there is one.
func (ca *CA) Client(pairs ...Pair) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	config.RootCAs.AddCert(ca.cert)
	if len(pairs) > 0 {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(pairs[0].TLS()), nil }
	}
	return config
}

// TLS returns the parsed pair.
func (p Pair) TLS() tls.Certificate { return must(tls.X509KeyPair(p.Cert, p.Key)) }

// Write writes the certificate and then the key.
func (p Pair) Write(certFile, keyFile string) error {
	return errors.Join(os.WriteFile(certFile, p.Cert, 0o600), os.WriteFile(keyFile, p.Key, 0o600))
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// must panics on an error, which the fixed templates of this package cannot cause.
func must[T any](v T, err error) T {
	if err != nil {
		panic("testca: " + err.Error())
	}
	return v
}
