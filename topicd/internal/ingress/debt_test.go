package ingress

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/tap"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/testing/testcheck"
)

// sendFrame writes a frame. Each call gets the ID of an unused stream.
type sendFrame func(fr *http2.Framer, stream uint32) error

// repeatedCall sends calls whose headers take one byte each, after the first call has put them into HPACK's table.
func repeatedCall(contentType string) sendFrame {
	var block bytes.Buffer
	enc := hpack.NewEncoder(&block)
	return func(fr *http2.Framer, stream uint32) error {
		block.Reset()
		for _, f := range [][2]string{{":method", "POST"}, {":path", "/s/m"}, {":authority", "memory"}, {"content-type", contentType}} {
			if err := enc.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}); err != nil {
				return err
			}
		}
		return fr.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: true})
	}
}

func repeatedSettings(n int) sendFrame {
	settings := make([]http2.Setting, n)
	return func(fr *http2.Framer, _ uint32) error { return fr.WriteSettings(settings...) }
}

// framesPerConnection is a little below the number of ordinary rejected calls that ownDebt allows.
const framesPerConnection = 800

// closesOn reports whether a server that rejects every call closes a connection that sends count frames of one kind.
// Other connections have used up sharedDebt.
func closesOn(t *testing.T, count uint32, send sendFrame) bool {
	t.Helper()
	l := New(1 << 30)
	l.debt.Store(sharedDebt)
	reject := func(*tap.Info) (bool, error) { return false, errors.New("no token") }

	lis := bufconn.Listen(1 << 10)
	server := grpc.NewServer(l.ServerOptions(insecure.NewCredentials(), reject)...)
	go func() { _ = server.Serve(lis) }()
	defer server.Stop()

	conn, err := lis.Dial()
	testcheck.Must(t, err)
	defer func() { _ = conn.Close() }()
	go func() { _, _ = io.Copy(io.Discard, conn) }()

	_, err = io.WriteString(conn, http2.ClientPreface)
	testcheck.Must(t, err)
	fr := http2.NewFramer(conn, nil)
	testcheck.Must(t, fr.WriteSettings())

	for i := range count {
		if send(fr, 2*i+1) != nil {
			return true
		}
	}
	return false
}

func TestFramesThatTakeMuchMemoryCloseTheConnection(t *testing.T) {
	long := strings.Repeat("~", 3700)
	for name, c := range map[string]struct {
		send sendFrame
		want bool
	}{
		"invalid content type": {repeatedCall(long), true},
		"long content type":    {repeatedCall("application/grpc+" + long), true},
		"long settings":        {repeatedSettings(2000), true},

		"ordinary calls":    {repeatedCall("application/grpc"), false},
		"ordinary settings": {repeatedSettings(6), false},
		"window updates":    {func(fr *http2.Framer, _ uint32) error { return fr.WriteWindowUpdate(0, 1) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := closesOn(t, framesPerConnection, c.send); got != c.want {
					t.Errorf("closed is %v, want %v", got, c.want)
				}
			})
		})
	}
}

// gRPC keeps the context of a rejected call until the connection ends, so the refund must leave a part of the charge.
func TestManyOrdinaryRejectedCallsCloseTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 2 * framesPerConnection
		if !closesOn(t, calls, repeatedCall("application/grpc")) {
			t.Errorf("the connection is open after %d rejected calls, want it closed", calls)
		}
	})
}
