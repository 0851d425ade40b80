package auth

import (
	"encoding/hex"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
)

// knownKey is PBKDF2-HMAC-SHA-256 of the password "p" and the salt "topicd token\x00u", with 600,000 iterations.
// Python's hashlib computed it.
const knownKey = "c4ad0af24ee212a3e22d6657ccf65d685b75c820c67856c295c79fdd2e87726f"

// withKnownKey returns an Authenticator for the user "u" and the password "p" without the slow key derivation.
func withKnownKey(t testing.TB) *Authenticator {
	t.Helper()
	key, err := hex.DecodeString(knownKey)
	testcheck.Must(t, err)
	return &Authenticator{user: "u", password: "p", key: key, now: time.Now}
}

// derived returns the result of New for the same user and password.
var derived = sync.OnceValues(func() (*Authenticator, error) { return New(Options{User: "u", Password: "p"}) })

func TestTokensExpire(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	tok := withKnownKey(t)
	token, err := tok.issue(now)
	if err != nil {
		t.Fatal(err)
	}
	valid := func(tok *Authenticator, now time.Time) bool {
		_, ok := tok.valid(token, now)
		return ok
	}
	if !valid(tok, now.Add(defaultTokenLifetime-time.Second)) || valid(tok, now.Add(defaultTokenLifetime)) {
		t.Error("the token does not live as long as it should")
	}

	changed, err := New(Options{User: "u", Password: "q"})
	testcheck.Must(t, err)
	if valid(changed, now) {
		t.Error("the token is good after a change of the password")
	}

	restarted, err := derived()
	testcheck.Must(t, err)
	if !valid(restarted, now) {
		t.Error("the token does not outlive a restart")
	}
}

// The key derivation slows down password guessing against a stolen token.
func TestTokenKeyIsDear(t *testing.T) {
	t.Parallel()
	tok, err := derived()
	testcheck.Must(t, err)
	if got := hex.EncodeToString(tok.key); got != knownKey {
		t.Errorf("the key is %s, not that of 600,000 iterations", got)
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

// A write session rejects messages after its token has expired, unless the token was updated. A read session goes on.
func TestStreamsEndWithTheirTokens(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	tok := withKnownKey(t)
	tok.now = func() time.Time { return now }
	token := func() string {
		token, err := tok.issue(now)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	update := func(token string) *Ydb_Topic.StreamWriteMessage_FromClient {
		return &Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_UpdateTokenRequest{
			UpdateTokenRequest: &Ydb_Topic.UpdateTokenRequest{Token: token},
		}}
	}
	client := new(scriptedStream)
	until, ok := tok.valid(token(), now)
	if !ok {
		t.Fatal("the token is not valid")
	}
	stream := &tokenStream{ServerStream: client, auth: tok, until: until}
	receive := func(m *Ydb_Topic.StreamWriteMessage_FromClient) codes.Code {
		client.next = m
		return status.Code(stream.RecvMsg(new(Ydb_Topic.StreamWriteMessage_FromClient)))
	}
	now = now.Add(defaultTokenLifetime - time.Second)
	if code := receive(new(Ydb_Topic.StreamWriteMessage_FromClient)); code != codes.OK {
		t.Errorf("before the end: %v", code)
	}
	if code := receive(update("x")); code != codes.Unauthenticated {
		t.Errorf("a wrong new token: %v", code)
	}
	if code := receive(update(token())); code != codes.OK {
		t.Errorf("a new token: %v", code)
	}
	now = now.Add(defaultTokenLifetime - time.Second)
	if code := receive(new(Ydb_Topic.StreamWriteMessage_FromClient)); code != codes.OK {
		t.Errorf("with the new token: %v", code)
	}
	now = now.Add(time.Second)
	if code := receive(new(Ydb_Topic.StreamWriteMessage_FromClient)); code != codes.Unauthenticated {
		t.Errorf("after the end: %v", code)
	}

	client.next = new(Ydb_Topic.StreamReadMessage_FromClient)
	if err := stream.RecvMsg(new(Ydb_Topic.StreamReadMessage_FromClient)); err != nil {
		t.Errorf("a read session after the end: %v", err)
	}
	client.next = &Ydb_Topic.StreamReadMessage_FromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_UpdateTokenRequest{
		UpdateTokenRequest: &Ydb_Topic.UpdateTokenRequest{Token: "x"},
	}}
	if code := status.Code(stream.RecvMsg(new(Ydb_Topic.StreamReadMessage_FromClient))); code != codes.Unauthenticated {
		t.Errorf("a read session with a wrong new token: %v", code)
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

func FuzzToken(f *testing.F) {
	tok := withKnownKey(f)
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
