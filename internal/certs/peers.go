package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// ExpectPeers makes Reload reject a certificate that the other ends of [Store.Mutual] would reject, if they connect to
// host and trust the CAs that are loaded now. An empty host is not verified. It returns an *Error if the certificate
// in use fails that check.
func (s *Store) ExpectPeers(host string) error {
	l := s.current.Load()
	s.peers.Store(&x509.VerifyOptions{Roots: l.pool, DNSName: host})

	if err := s.verifyAsPeer(l.pair); err != nil {
		return &Error{PartCert, l.files.Cert, err}
	}
	return nil
}

// verifyAsPeer returns why peers would reject a certificate. It returns nil if ExpectPeers has not been called.
func (s *Store) verifyAsPeer(pair *tls.Certificate) error {
	peers := s.peers.Load()
	if peers == nil {
		return nil
	}

	opts := *peers
	opts.Intermediates = x509.NewCertPool()
	for _, raw := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(raw); err == nil { // Files.pair has parsed the chain
			opts.Intermediates.AddCert(c)
		}
	}

	// Verify accepts a certificate that has any of the listed usages, so each needs its own call.
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		opts.KeyUsages = []x509.ExtKeyUsage{usage}
		if _, err := pair.Leaf.Verify(opts); err != nil {
			return fmt.Errorf("other gateways would reject the certificate, which needs serverAuth, clientAuth, the advertised host and a CA that was loaded at startup: %w", err)
		}
	}
	return nil
}
