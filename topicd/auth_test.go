package topicd

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Auth_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// With a static user, every call needs a token.
func TestLogin(t *testing.T) {
	ts := start(t, Options{User: "root", Password: "secret"})
	ctx := t.Context()
	login := Ydb_Auth_V1.NewAuthServiceClient(ts.conn)
	describe := &Ydb_Topic.DescribeTopicRequest{Path: "t"}
	if _, err := ts.client.DescribeTopic(ctx, describe); status.Code(err) != codes.Unauthenticated {
		t.Errorf("a call without a token answered %v", err)
	}
	stream, err := ts.client.StreamWrite(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); status.Code(err) != codes.Unauthenticated {
		t.Errorf("a stream without a token answered %v", err)
	}
	for _, req := range []*Ydb_Auth.LoginRequest{{User: "root", Password: "wrong"}, {User: "root"}, {User: "me", Password: "secret"}, {}} {
		res, err := login.Login(ctx, req)
		wantStatus(t, Ydb.StatusIds_UNAUTHORIZED)(res, err)
	}
	res, err := login.Login(ctx, &Ydb_Auth.LoginRequest{User: "root", Password: "secret"})
	result := new(Ydb_Auth.LoginResult)
	if err := wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err).GetResult().UnmarshalTo(result); err != nil {
		t.Fatal(err)
	}
	for token, want := range map[string]codes.Code{
		result.GetToken():                                codes.OK,
		result.GetToken() + "x":                          codes.Unauthenticated,
		strings.Replace(result.GetToken(), ".", ".e", 1): codes.Unauthenticated,
		"":    codes.Unauthenticated,
		"a.b": codes.Unauthenticated,
	} {
		_, err := ts.client.DescribeTopic(metadata.AppendToOutgoingContext(ctx, ticketHeader, token), describe)
		if status.Code(err) != want {
			t.Errorf("token %q answered %v, want %v", token, err, want)
		}
	}
	asUser := metadata.AppendToOutgoingContext(ctx, ticketHeader, result.GetToken())
	who, err := Ydb_Discovery_V1.NewDiscoveryServiceClient(ts.conn).WhoAmI(asUser, &Ydb_Discovery.WhoAmIRequest{})
	whoAmI := new(Ydb_Discovery.WhoAmIResult)
	if err := wantStatus(t, Ydb.StatusIds_SUCCESS)(who, err).GetResult().UnmarshalTo(whoAmI); err != nil || whoAmI.GetUser() != "root" {
		t.Errorf("WhoAmI says %q, %v", whoAmI.GetUser(), err)
	}
	// The official client logs in by itself.
	db, err := ydb.Open(ctx, "grpc://"+ts.addr+"/local", ydb.WithStaticCredentials("root", "secret"))
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Topic().Create(ctx, "t"); err != nil {
		t.Error(err)
	}
	if err := db.Close(ctx); err != nil {
		t.Error(err)
	}
}

func TestTokensExpire(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	tok := makeTokens(t, "u", "p")
	token, err := tok.issue(now)
	if err != nil {
		t.Fatal(err)
	}
	valid := func(tok *tokens, now time.Time) bool {
		_, ok := tok.valid(token, now)
		return ok
	}
	if !valid(tok, now.Add(defaultTokenLifetime-time.Second)) || valid(tok, now.Add(defaultTokenLifetime)) {
		t.Error("the token does not live as long as it should")
	}
	if valid(makeTokens(t, "u", "q"), now) {
		t.Error("the token is good after a change of the password")
	}
	if !valid(makeTokens(t, "u", "p"), now) {
		t.Error("the token does not outlive a restart")
	}
}

func makeTokens(t testing.TB, user, password string) *tokens {
	t.Helper()
	tok, err := newTokens(user, password)
	if err != nil {
		t.Fatal(err)
	}
	return tok
}

// The key derivation slows down password guessing against a stolen token.
func TestTokenKeyIsDear(t *testing.T) {
	t.Parallel()
	want, err := pbkdf2.Key(sha256.New, "p", []byte("topicd token\x00u"), 600_000, 32)
	if got := makeTokens(t, "u", "p").key; err != nil || !bytes.Equal(got, want) {
		t.Errorf("the key is %x, not that of 600,000 iterations (%v)", got, err)
	}
}

// scriptedStream is a stream that receives prepared messages.
type scriptedStream struct {
	grpc.ServerStream
	next proto.Message
}

func (s *scriptedStream) RecvMsg(m any) error {
	proto.Merge(m.(proto.Message), s.next) //nolint:errcheck // all generated messages implement proto.Message
	return nil
}

// A stream rejects messages after its token has expired, unless the token was updated.
func TestStreamsEndWithTheirTokens(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	tok := makeTokens(t, "u", "p")
	tok.now = func() time.Time { return now }
	token := func() string {
		token, err := tok.issue(now)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	update := func(token string) *Ydb_Topic.StreamReadMessage_FromClient {
		return &Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_UpdateTokenRequest{
			UpdateTokenRequest: &Ydb_Topic.UpdateTokenRequest{Token: token},
		}}
	}
	client := new(scriptedStream)
	until, ok := tok.valid(token(), now)
	if !ok {
		t.Fatal("the token is not valid")
	}
	stream := &tokenStream{ServerStream: client, tokens: tok, until: until}
	receive := func(m *Ydb_Topic.StreamReadMessage_FromClient) codes.Code {
		client.next = m
		return status.Code(stream.RecvMsg(new(Ydb_Topic.StreamReadMessage_FromClient)))
	}
	now = now.Add(defaultTokenLifetime - time.Second)
	if code := receive(new(Ydb_Topic.StreamReadMessage_FromClient)); code != codes.OK {
		t.Errorf("before the end: %v", code)
	}
	if code := receive(update("x")); code != codes.Unauthenticated {
		t.Errorf("a wrong new token: %v", code)
	}
	if code := receive(update(token())); code != codes.OK {
		t.Errorf("a new token: %v", code)
	}
	now = now.Add(defaultTokenLifetime - time.Second)
	if code := receive(new(Ydb_Topic.StreamReadMessage_FromClient)); code != codes.OK {
		t.Errorf("with the new token: %v", code)
	}
	now = now.Add(time.Second)
	if code := receive(new(Ydb_Topic.StreamReadMessage_FromClient)); code != codes.Unauthenticated {
		t.Errorf("after the end: %v", code)
	}
}

// After its burst, an address may try one password a second. Other addresses are not affected.
func TestWrongPasswordsAreSlowed(t *testing.T) {
	t.Parallel()
	var a attempts
	now := time.Unix(1000, 0)
	one, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	tried := func(n int) (passed int) {
		for range n {
			if a.allow(one, now, true) {
				passed++
			}
		}
		return passed
	}
	if n := tried(5000); n != maxFailedLogins {
		t.Errorf("%d attempts at once", n)
	}
	if !a.allow(other, now, true) {
		t.Error("another address is rejected")
	}
	now = now.Add(3 * failedLoginInterval)
	if n := tried(5000); n != 3 {
		t.Errorf("%d attempts after 3 s", n)
	}
	now = now.Add(time.Hour)
	for range 100 {
		if !a.allow(one, now, false) {
			t.Fatal("the right password is rejected")
		}
	}
	if n := tried(5000); n != maxFailedLogins {
		t.Errorf("%d attempts after an hour", n)
	}
	// The number of tracked addresses is bounded.
	for i := range 3 * maxLoginAddresses {
		a.allow(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), now, true)
	}
	if n := len(a.buckets); n > maxLoginAddresses+1 {
		t.Errorf("%d addresses are remembered", n)
	}
	// Buckets that have refilled are removed.
	a.allow(other, now.Add(maxFailedLogins*failedLoginInterval), true)
	if n := len(a.buckets); n != 1 {
		t.Errorf("%d buckets after all have refilled, want 1", n)
	}
}

// The eleventh attempt is rejected even with the right password.
func TestLoginIsSlowed(t *testing.T) {
	ts := start(t, Options{User: "root", Password: "secret"})
	login := Ydb_Auth_V1.NewAuthServiceClient(ts.conn)
	try := func(password string, want Ydb.StatusIds_StatusCode) {
		t.Helper()
		res, err := login.Login(t.Context(), &Ydb_Auth.LoginRequest{User: "root", Password: password})
		wantStatus(t, want)(res, err)
	}
	for range maxFailedLogins {
		try("wrong", Ydb.StatusIds_UNAUTHORIZED)
	}
	try("secret", Ydb.StatusIds_OVERLOADED)
}

func FuzzToken(f *testing.F) {
	tok := makeTokens(f, "u", "p")
	good, err := tok.issue(time.Now())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good[:len(good)-1])
	f.Add("..")
	f.Fuzz(func(t *testing.T, token string) {
		if _, ok := tok.valid(token, time.Now()); token != good && ok {
			t.Errorf("%q is taken for a token", token)
		}
	})
}

func selfSigned(t *testing.T) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"}, NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}

// Calls work over TLS, and discovery reports TLS.
func TestTLS(t *testing.T) {
	cert, pool := selfSigned(t)
	ts := start(t, Options{TLS: &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}})
	conn, err := grpc.NewClient(ts.addr, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12})))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	ts.client = Ydb_Topic_V1.NewTopicServiceClient(conn)
	ts.createTopic(t, "t", 1)
	ts.fill(t, "t", 0, 2)
	res, err := Ydb_Discovery_V1.NewDiscoveryServiceClient(conn).ListEndpoints(t.Context(), &Ydb_Discovery.ListEndpointsRequest{Database: "/local"})
	list := new(Ydb_Discovery.ListEndpointsResult)
	if err := wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err).GetResult().UnmarshalTo(list); err != nil {
		t.Fatal(err)
	}
	if e := list.GetEndpoints(); len(e) != 1 || !e[0].GetSsl() {
		t.Errorf("endpoints %v, want one with TLS", e)
	}
}

// DescribePartition is called as newer clients do, without generated code.
func TestDescribePartition(t *testing.T) {
	ts := start(t, Options{})
	ts.createTopic(t, "t", 2)
	ts.fill(t, "t", 1, 3)
	call := func(req *Ydb_Topic.DescribePartitionRequest, want Ydb.StatusIds_StatusCode) *Ydb_Topic.DescribePartitionResult {
		t.Helper()
		res := new(Ydb_Topic.DescribePartitionResponse)
		err := ts.conn.Invoke(t.Context(), describePartitionMethod, req, res)
		op := wantStatus(t, want)(res, err)
		out := new(Ydb_Topic.DescribePartitionResult)
		if want == Ydb.StatusIds_SUCCESS {
			if err := op.GetResult().UnmarshalTo(out); err != nil {
				t.Fatal(err)
			}
		}
		return out
	}
	p := call(&Ydb_Topic.DescribePartitionRequest{Path: "t", PartitionId: 1, IncludeStats: true, IncludeLocation: true}, Ydb.StatusIds_SUCCESS).GetPartition()
	if p.GetPartitionId() != 1 || p.GetPartitionStats().GetPartitionOffsets().GetEnd() != 3 || p.GetPartitionLocation().GetNodeId() != nodeID {
		t.Errorf("described as %v", p)
	}
	call(&Ydb_Topic.DescribePartitionRequest{Path: "t", PartitionId: 2}, Ydb.StatusIds_SCHEME_ERROR)
	call(&Ydb_Topic.DescribePartitionRequest{Path: "t", PartitionId: -1}, Ydb.StatusIds_SCHEME_ERROR)
	call(&Ydb_Topic.DescribePartitionRequest{Path: "u"}, Ydb.StatusIds_SCHEME_ERROR)
	call(&Ydb_Topic.DescribePartitionRequest{}, Ydb.StatusIds_BAD_REQUEST)
}
