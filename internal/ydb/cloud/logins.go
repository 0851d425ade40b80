package cloud

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-sdk/v3/credentials"
	yc "github.com/ydb-platform/ydb-go-yc"
	ycmetadata "github.com/ydb-platform/ydb-go-yc-metadata"
	yctrace "github.com/ydb-platform/ydb-go-yc-metadata/trace"
)

// Logins implements ydb.CloudLogins.
type Logins struct{}

// ServiceAccount returns a client that exchanges an authorized key for tokens at the IAM service.
func (Logins) ServiceAccount(key, endpoint string, roots *x509.CertPool) (credentials.Credentials, error) {
	// Unless told otherwise, the library accepts any certificate from the IAM service.
	return yc.NewClient(yc.WithServiceKey(key), yc.WithEndpoint(endpoint), yc.WithInsecureSkipVerify(false), yc.WithCertPool(roots))
}

// metadataClient gets tokens from the metadata library's refresh loop through a trace hook. The library's own Token
// method busy-waits until the first response, and hides failures until the token expires.
type metadataClient struct {
	*ycmetadata.InstanceServiceAccountCredentials
	last      atomic.Pointer[yctrace.RefreshTokenDoneInfo]
	responded chan struct{} // closed once c.last holds the first response
}

// Metadata returns a client of the metadata service, which requests its first token at once. An empty address
// selects the library's default.
func (Logins) Metadata(address string) credentials.Credentials {
	c := &metadataClient{responded: make(chan struct{})}
	responded := sync.OnceFunc(func() { close(c.responded) })
	opts := []ycmetadata.InstanceServiceAccountCredentialsOption{ycmetadata.WithTrace(yctrace.Trace{
		OnRefreshToken: func(yctrace.RefreshTokenStartInfo) func(yctrace.RefreshTokenDoneInfo) {
			return func(result yctrace.RefreshTokenDoneInfo) {
				c.last.Store(&result)
				responded()
			}
		},
	})}
	if address != "" {
		opts = append(opts, ycmetadata.WithURL(address))
	}
	c.InstanceServiceAccountCredentials = ycmetadata.NewInstanceServiceAccount(opts...)
	return c
}

func (c *metadataClient) Token(ctx context.Context) (string, error) {
	select {
	case <-c.responded:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	last := c.last.Load()
	// The library's error omits its cause from its text.
	return last.Token, cmp.Or(errors.Unwrap(last.Error), last.Error)
}
