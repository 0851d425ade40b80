package ydb

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"sqsgate/internal/human"
	"sqsgate/internal/repeats"
	"sqsgate/internal/textfile"
)

// tlsConfig reads the CA and certificate files.
func (o *Options) tlsConfig(secure bool) (*tls.Config, error) {
	// A service account's token service uses TLS even if the cluster does not.
	hasServiceAccount := o.ServiceAccountKey != "" || o.ServiceAccountKeyFile != ""
	if !secure && o.CAFile != "" && !hasServiceAccount {
		return nil, fmt.Errorf("CA file %s given for a grpc:// address, which is not encrypted", o.CAFile)
	}
	if !secure && o.CertFile != "" {
		return nil, fmt.Errorf("client certificate %s given for a grpc:// address, which is not encrypted", o.CertFile)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	// The SDK also reads this environment variable, but only into its default TLS configuration, which is replaced
	// here.
	for _, path := range []string{o.CAFile, os.Getenv("YDB_SSL_ROOT_CERTIFICATES_FILE")} {
		if path == "" {
			continue
		}
		pem, err := textfile.ReadPEM(path)
		if err != nil {
			return nil, fmt.Errorf("reading the CA file: %w", err)
		}
		if !roots.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("CA file %s holds no PEM certificate", path)
		}
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	if o.CertFile != "" {
		c := &clientCertificate{certFile: o.CertFile, keyFile: o.KeyFile, log: o.Logger}
		if err := c.load(); err != nil {
			return nil, err
		}
		config.GetClientCertificate = c.get
	}
	return config, nil
}

// explainScheme adds the remedy to a connection error if only one side seems to use TLS. gRPC keeps only the text
// of such an error.
func (t target) explainScheme(err error) error {
	switch text := err.Error(); {
	case !t.secure && strings.Contains(text, "error reading server preface"):
		return fmt.Errorf("%w; if this port uses TLS, begin the address with grpcs://", err)
	case t.secure && strings.Contains(text, "does not look like a TLS handshake"):
		return fmt.Errorf("%w; grpcs:// needs the server's TLS port, and a port without TLS needs grpc://", err)
	}
	return err
}

// explainUntrusted adds the remedy to an error about a certificate from an unknown CA.
func explainUntrusted(err error) error {
	return human.ExplainUntrusted(err, "--ydb-ca-file, which is read at startup")
}

// clientCertificate reads its files at every handshake, so that they can be rotated.
type clientCertificate struct {
	certFile, keyFile string
	log               *slog.Logger
	line              repeats.Line
	last              atomic.Pointer[tls.Certificate]
}

func (c *clientCertificate) load() error {
	pair, err := c.readPair()
	if err != nil {
		return fmt.Errorf("client certificate %s with key %s: %w", c.certFile, c.keyFile, err)
	}
	if end := pair.Leaf.NotAfter; time.Now().After(end) {
		return fmt.Errorf("client certificate %s expired at %s", c.certFile, end.Format(time.RFC3339))
	}
	c.last.Store(&pair)
	return nil
}

func (c *clientCertificate) readPair() (tls.Certificate, error) {
	cert, certErr := textfile.ReadPEM(c.certFile)
	key, keyErr := textfile.ReadPEM(c.keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func (c *clientCertificate) get(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if err := c.load(); err == nil {
		c.line.Reset()
	} else if c.line.ShouldLog(err) {
		c.log.Warn("cannot reload the client certificate; using the last one", slog.Any("error", err))
	}
	return c.last.Load(), nil
}
