package ydb

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	iam "github.com/yandex-cloud/go-genproto/yandex/cloud/iam/v1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Auth_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// issuer is the state of a fake token service. Its tokens are valid for an hour and end in
// "token" and the generation.
type issuer struct {
	iam.UnimplementedIamTokenServiceServer
	Ydb_Auth_V1.UnimplementedAuthServiceServer

	generation atomic.Int32
	revoked    atomic.Bool
	hangs      atomic.Bool

	password       atomic.Value // string; empty if it is not set
	wrongPasswords atomic.Int32
}

func (i *issuer) issue(ctx context.Context) (string, error) {
	if i.hangs.Load() {
		<-ctx.Done()
		return "", ctx.Err()
	}
	if i.revoked.Load() {
		return "", status.Error(codes.PermissionDenied, "revoked")
	}
	claims := fmt.Appendf(nil, `{"exp":%d}`, time.Now().Add(time.Hour).Unix())
	encode := base64.RawURLEncoding.EncodeToString
	return fmt.Sprintf("%s.%s.token%d", encode([]byte(`{"alg":"HS256"}`)), encode(claims), i.generation.Load()), nil
}

func (i *issuer) Create(ctx context.Context, _ *iam.CreateIamTokenRequest) (*iam.CreateIamTokenResponse, error) {
	token, err := i.issue(ctx)
	return &iam.CreateIamTokenResponse{IamToken: token, ExpiresAt: timestamppb.New(time.Now().Add(time.Hour))}, err
}

func (i *issuer) Login(ctx context.Context, r *Ydb_Auth.LoginRequest) (*Ydb_Auth.LoginResponse, error) {
	token, err := i.issue(ctx)
	if err != nil {
		return nil, err
	}
	if password, _ := i.password.Load().(string); r.GetPassword() != password {
		i.wrongPasswords.Add(1)
		return &Ydb_Auth.LoginResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_UNAUTHORIZED}}, nil
	}
	result, err := anypb.New(&Ydb_Auth.LoginResult{Token: token})
	return &Ydb_Auth.LoginResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: result}}, err
}

// serveHTTP serves the metadata and OAuth 2.0 protocols, whose responses have the same form.
func (i *issuer) serveHTTP(t *testing.T) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		known := r.Header.Get("Metadata-Flavor") == "Google" || r.FormValue("subject_token") == "hush"
		token, err := i.issue(r.Context())
		if err != nil || !known {
			http.Error(w, `{"error":"revoked"}`, http.StatusForbidden)
			return
		}
		_, _ = fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":3600}`, token) // the client reports a failure
	}))
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s
}

// serveGRPC serves a cluster, its login and the IAM service on one loopback port.
func (i *issuer) serveGRPC(t *testing.T, s *server, config *tls.Config) string {
	t.Helper()
	lis, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	if tcp, ok := lis.Addr().(*net.TCPAddr); ok && s.port == 0 {
		s.port = uint32(tcp.Port)
	}
	var opts []grpc.ServerOption
	if config != nil {
		opts = append(opts, grpc.Creds(credentials.NewTLS(config)))
	}
	g := grpc.NewServer(opts...)
	s.register(g)
	iam.RegisterIamTokenServiceServer(g, i)
	Ydb_Auth_V1.RegisterAuthServiceServer(g, i)
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := g.Serve(lis); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		g.Stop()
		serving.Wait()
	})
	return lis.Addr().String()
}

func tempFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	rewrite(t, path, content)
	return path
}

func rewrite(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.WriteFile(path+".new", []byte(content), 0o600), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
}

func pemKey(t *testing.T, key any) string {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func serviceAccountKey(t *testing.T) string {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := json.Marshal(map[string]string{"id": "key", "service_account_id": "account", "private_key": pemKey(t, key)})
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func oauth2Key(endpoint string) string {
	return fmt.Sprintf(`{"token-endpoint":%q,"subject-credentials":{"type":"FIXED","token":"hush","token-type":"t"}}`, endpoint)
}

// selfSigned is a certificate that is its own authority.
type selfSigned struct {
	certFile, keyFile string
	pair              tls.Certificate
}

func newSelfSigned(t *testing.T, ip string, validFor time.Duration) selfSigned {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.ParseIP(ip)},
		NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().Add(validFor),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	c := selfSigned{certFile: tempFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))), keyFile: tempFile(t, pemKey(t, key))}
	if c.pair, err = tls.LoadX509KeyPair(c.certFile, c.keyFile); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c selfSigned) serverConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{c.pair}}
}
