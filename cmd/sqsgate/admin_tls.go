package main

import (
	"net/http"

	"sqsgate/internal/certs"
)

// adminTLS holds the TLS flags of the commands that call the admin port.
type adminTLS struct {
	CAFile   string `name:"ca-file" placeholder:"FILE" help:"PEM CA certificates to trust for an https:// address. Default: the system's certificates."`
	CertFile string `name:"cert-file" placeholder:"FILE" help:"PEM client certificate, for an admin port that requires one."`
	KeyFile  string `name:"key-file" placeholder:"FILE" help:"PEM private key of --cert-file."`
}

// do sends a request with these settings, on a connection of its own.
func (t adminTLS) do(r *http.Request) (*http.Response, error) {
	config, err := certs.Client(certs.Files{CA: t.CAFile, Cert: t.CertFile, Key: t.KeyFile})
	if err != nil {
		return nil, err
	}
	client := http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true}}
	return client.Do(r)
}
