package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"sqsgate/config"
	"sqsgate/gateway/admin"
	"sqsgate/internal/certs"
	"sqsgate/internal/human"
	"sqsgate/internal/textfile"
)

const (
	adminTimeout     = 15 * time.Second
	maxAdminResponse = 32 << 20 // bytes
	defaultAdminURL  = "http://127.0.0.1:9325"
	adminPortHint    = "pass the admin port with --admin, which is port 9325 by default"
)

// AdminPort holds the flags of the commands that call the admin API.
type AdminPort struct {
	Admin     string `name:"admin" placeholder:"URL" help:"URL or HOST:PORT of the gateway's admin port. Default: the server's admin_listen setting, or http://127.0.0.1:9325."`
	TokenFile string `name:"token-file" placeholder:"FILE" help:"File that contains the admin token. Default: the server's admin_token or admin_token_file setting."`
	CAFile    string `name:"ca-file" placeholder:"FILE" help:"PEM CA certificates to trust for an https:// address. Default: the system's certificates."`
	CertFile  string `name:"cert-file" placeholder:"FILE" help:"PEM client certificate, for an admin port that requires one."`
	KeyFile   string `name:"key-file" placeholder:"FILE" help:"PEM private key of --cert-file."`
	Config    string `name:"config" placeholder:"FILE" help:"The server's configuration file. Its settings are also read from their variables, such as SQSGATE_ADMIN_TOKEN."`

	// These have the names of the server's settings, so they are resolved in the same way.
	AdminListen    string        `name:"admin-listen" form:"address" hidden:""`
	AdminTLSCert   string        `name:"admin-tls-cert" hidden:""`
	AdminToken     config.Secret `name:"admin-token" hidden:""`
	AdminTokenFile string        `name:"admin-token-file" hidden:""`
}

// URL returns the base URL of the admin port.
func (c *AdminPort) URL() string {
	local, _ := LocalURL(c.AdminListen, c.AdminTLSCert != "") // empty if the server's address is unknown
	secure := c.AdminTLSCert != "" || c.CAFile != "" || c.CertFile != ""
	return strings.TrimRight(cmp.Or(human.HTTPURL(c.Admin, secure), local, defaultAdminURL), "/")
}

// token returns the admin token, or "" if none is set.
func (c *AdminPort) token() (string, error) {
	if c.TokenFile == "" {
		token, err := config.AdminToken(c.AdminToken, c.AdminTokenFile)
		return string(token), err
	}
	raw, err := textfile.Read(c.TokenFile, textfile.MaxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("--token-file: %w", err)
	}
	return strings.TrimSpace(string(raw)), nil
}

// Open sends a request without a body, and returns an error for any status but 200. Only ctx limits
// its time. The caller closes the body of the response.
func (c *AdminPort) Open(ctx context.Context, method, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.URL()+path, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("--admin: %w", err)
	}
	token, err := c.token()
	if err != nil {
		return nil, err
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	trust, err := certs.Client(certs.Files{CA: c.CAFile, Cert: c.CertFile, Key: c.KeyFile})
	if err != nil {
		return nil, err
	}
	client := http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: trust, DisableKeepAlives: true}}
	res, err := client.Do(r)
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
		return nil, fmt.Errorf("cannot connect to the admin port at %s (%w): start the server, or pass its URL with --admin", c.URL(), failed.Err)
	}
	if err != nil && strings.Contains(err.Error(), "malformed HTTP") {
		return nil, fmt.Errorf("%s gave a malformed HTTP response, as the peer port and the Topic API port do; %s", c.URL(), adminPortHint)
	}
	if err != nil {
		return nil, human.ExplainUntrusted(err, "--ca-file")
	}
	if res.StatusCode == http.StatusOK {
		return res, nil
	}
	return nil, c.errorOf(res, token != "")
}

// errorOf reads and closes an error response.
func (c *AdminPort) errorOf(res *http.Response, sentToken bool) error {
	raw, _ := readResponse(res) // The status is reported even without a body.
	var failure admin.Failure
	switch {
	case res.StatusCode == http.StatusUnauthorized && !sentToken:
		failure.Error = "the admin token is required; set SQSGATE_ADMIN_TOKEN, or pass --token-file or the server's --config"
	case json.Unmarshal(raw, &failure) != nil && strings.HasPrefix(res.Header.Get("Content-Type"), "text/plain"):
		failure.Error = fmt.Sprintf("%.300s", bytes.TrimSpace(raw))
	case failure.Error == "" && res.Header.Get("X-Amzn-Requestid") != "":
		failure.Error = "this is the SQS port; " + adminPortHint
	case failure.Error == "":
		failure.Error = "the response is not from an admin port; check the address in --admin, and any proxy in front of it"
	}

	text := fmt.Sprintf("%s returned %s: %s", c.URL(), human.Line(res.Status), human.Line(failure.Error))
	return &responseError{text: text, failure: failure}
}

// responseError is an error response of the admin port.
type responseError struct {
	text    string
	failure admin.Failure
}

func (e *responseError) Error() string { return e.text }

func readResponse(res *http.Response) ([]byte, error) {
	defer func() { _ = res.Body.Close() }() // It was only read.
	return io.ReadAll(io.LimitReader(res.Body, maxAdminResponse))
}

// call sends a request as Open does, and decodes the JSON response within adminTimeout.
func (c *AdminPort) call(ctx context.Context, method, path string, into any) error {
	return c.callWithin(ctx, adminTimeout, method, path, into)
}

func (c *AdminPort) callWithin(ctx context.Context, timeout time.Duration, method, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	res, err := c.Open(ctx, method, path) //nolint:bodyclose // readResponse closes it
	if err != nil {
		return err
	}
	raw, err := readResponse(res)
	if err != nil {
		return fmt.Errorf("reading the response from %s: %w", c.URL(), err)
	}
	var head admin.Failure // Every JSON response has its version.
	if json.Unmarshal(raw, &head) != nil || head.Version != admin.APIVersion || json.Unmarshal(raw, into) != nil {
		return fmt.Errorf("the response from %s is not version 1 of the admin API", c.URL())
	}
	return nil
}

// fetch decodes the response to a GET request.
func (c *AdminPort) fetch(ctx context.Context, path string, into any) error {
	return c.call(ctx, http.MethodGet, path, into)
}

// LocalURL returns the URL at which a process on the same machine reaches a listen address.
func LocalURL(address string, secure bool) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	if port == "0" {
		return "", errors.New("the server picks this port at random; pass the address from its log")
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1" // A wildcard listener accepts both IPv4 and IPv6.
	}
	target := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port)}
	if secure {
		target.Scheme = "https"
	}
	return target.String(), nil
}
