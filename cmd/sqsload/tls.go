package main

import (
	"crypto/tls"
	"path/filepath"

	"sqsgate/internal/certs"
	"sqsgate/internal/certs/testca"
	"sqsgate/internal/human"
)

// tlsFlags apply to every https:// address of a command.
type tlsFlags struct {
	TrustFile string `group:"connection" name:"ca-file" type:"path" placeholder:"FILE" help:"PEM CA certificates to trust for https:// addresses. Default: the system's."`
	CertFile  string `group:"connection" name:"cert-file" type:"path" placeholder:"FILE" help:"PEM client certificate for https:// addresses."`
	KeyFile   string `group:"connection" name:"key-file" type:"path" placeholder:"FILE" help:"PEM private key of --cert-file."`
}

func (f tlsFlags) clientTLS() (*tls.Config, error) {
	return certs.Client(certs.Files{CA: f.TrustFile, Cert: f.CertFile, Key: f.KeyFile})
}

// url returns the URL of an address in a flag. Without a scheme, a certificate flag selects https.
func (f tlsFlags) url(address string) string {
	return human.HTTPURL(address, f.TrustFile != "" || f.CertFile != "")
}

// throwawayTLS writes a new certificate into dir. It returns the flags that make a server use it and
// the configuration of a client that trusts it.
func throwawayTLS(dir string) (serverFlags []string, client *tls.Config, err error) {
	ca := testca.New()
	cert := filepath.Join(dir, "tls.crt")
	key := filepath.Join(dir, "tls.key")
	return []string{"--sqs-tls-cert=" + cert, "--sqs-tls-key=" + key}, ca.Client(), ca.Issue("sqsload").Write(cert, key)
}
