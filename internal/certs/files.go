package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"time"

	"sqsgate/internal/textfile"
)

// Files are the paths of PEM files. An empty path is not read.
type Files struct {
	Cert string // certificate chain, leaf first
	Key  string // private key of the leaf
	CA   string // certificates that the other side's certificate must chain to
}

// Part identifies one of the Files.
type Part string

// The parts of Files.
const (
	PartCert Part = "cert"
	PartKey  Part = "key"
	PartCA   Part = "ca"
)

// Error names a file that cannot be used. It never contains key material.
type Error struct {
	Part Part
	Path string
	Err  error
}

func (e *Error) Error() string { return fmt.Sprintf("TLS %s file %q: %v", e.Part, e.Path, e.Err) }

func (e *Error) Unwrap() error { return e.Err }

// contents is what Files held when they were read.
type contents struct{ cert, key, ca string }

func (f Files) read() (c contents, err error) {
	if c.cert, err = readFile(PartCert, f.Cert); err != nil {
		return c, err
	}
	if c.key, err = readFile(PartKey, f.Key); err != nil {
		return c, err
	}
	c.ca, err = readFile(PartCA, f.CA)
	return c, err
}

func readFile(part Part, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	if strings.Contains(path, "-----BEGIN") {
		return "", &Error{Part: part, Err: errors.New("want the path of a file, not PEM text")}
	}
	raw, err := textfile.ReadPEM(path)
	if err != nil {
		return "", &Error{part, path, err}
	}
	return string(raw), nil
}

// pair parses the certificate chain and its key.
func (f Files) pair(c contents, now time.Time) (*tls.Certificate, error) {
	chain, err := certificates(c.cert)
	if err == nil {
		err = checkValidity(chain[0], now)
	}
	if err != nil {
		return nil, &Error{PartCert, f.Cert, err}
	}
	pair, err := tls.X509KeyPair([]byte(c.cert), []byte(c.key))
	if err != nil {
		return nil, &Error{PartKey, f.Key, fmt.Errorf("cannot be used with the certificate %s: %w", f.Cert, err)}
	}
	pair.Leaf = chain[0]
	return &pair, nil
}

// pool parses the CA bundle. It returns nil if there is no such file.
func (f Files) pool(c contents) (*x509.CertPool, error) {
	if f.CA == "" {
		return nil, nil
	}
	pool := x509.NewCertPool()
	_, err := blocks(c.ca)
	if err == nil && !pool.AppendCertsFromPEM([]byte(c.ca)) {
		err = errNoCertificate
	}
	if err != nil {
		return nil, &Error{PartCA, f.CA, err}
	}
	return pool, nil
}

var errNoCertificate = errors.New("the file has no PEM certificate")

// blocks returns the CERTIFICATE blocks of a file. Unlike crypto/tls it rejects a block that is
// cut off, which would otherwise drop an intermediate certificate without an error.
func blocks(text string) (all [][]byte, err error) {
	for rest := []byte(text); ; {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		if block == nil {
			if bytes.Contains(rest, []byte("-----BEGIN")) {
				return nil, errors.New("the file ends inside a PEM block")
			}
			return all, nil
		}
		if block.Type == "CERTIFICATE" {
			all = append(all, block.Bytes)
		}
	}
}

// certificates parses a chain, which has at least one certificate.
func certificates(text string) ([]*x509.Certificate, error) {
	all, err := blocks(text)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errNoCertificate
	}
	return x509.ParseCertificates(bytes.Join(all, nil))
}

func checkValidity(leaf *x509.Certificate, now time.Time) error {
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("the certificate expired at %s", leaf.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("the certificate is not valid before %s", leaf.NotBefore.UTC().Format(time.RFC3339))
	}
	return nil
}

// Client returns the configuration of a client that trusts f.CA, or the system's roots without it,
// and presents f.Cert if that is set.
func Client(f Files) (*tls.Config, error) {
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("a TLS client certificate and its key must be given together")
	}
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if config.RootCAs, err = f.pool(c); err != nil {
		return nil, err
	}
	if f.Cert != "" {
		pair, err := f.pair(c, time.Now())
		if err != nil {
			return nil, err
		}
		// Certificates would withhold one of the wrong CA, and the server would report it as missing.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair, nil }
	}
	return config, nil
}
