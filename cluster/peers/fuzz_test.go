package peers

import (
	"bytes"
	"context"
	"net"
	"testing"
	"time"
)

// fed is a connection whose reads return the given bytes.
type fed struct {
	bytes.Reader
	net.Conn
}

func (f *fed) Read(b []byte) (int, error)       { return f.Reader.Read(b) }
func (f *fed) Write(b []byte) (int, error)      { return len(b), nil }
func (f *fed) SetDeadline(time.Time) error      { return nil }
func (f *fed) SetReadDeadline(time.Time) error  { return nil }
func (f *fed) SetWriteDeadline(time.Time) error { return nil }

// No input from an unauthenticated client causes a panic or passes the handshake.
func FuzzHandshake(f *testing.F) {
	o := Options{Database: "/local", StateRoot: "sqsgate", Name: "a", Min: 1, Max: 1, Secrets: [][]byte{[]byte("a secret of gateways")}}
	var said bytes.Buffer
	if _, err := writeMessage(&said, newHello(&o)); err != nil {
		f.Fatal(err)
	}
	if _, err := writeMessage(&said, &proof{MACs: [][]byte{make([]byte, 32)}}); err != nil {
		f.Fatal(err)
	}
	f.Add(said.Bytes())
	f.Add([]byte{0, 0, 0, 1, 0xc0})
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, client := range []bool{false, true} {
			conn := &fed{}
			conn.Reset(data)
			if _, err := handshake(conn, &o, client); err == nil {
				t.Error("a stranger is believed")
			}
		}
	})
}

// Malformed frames cause no panic on either side, and no response to a request that was not sent.
func FuzzFrames(f *testing.F) {
	var frame []byte
	for kind := entryRequest; kind <= entryPing+1; kind++ {
		frame = appendEntry(frame, &entry{kind: kind, id: uint64(kind), data: []byte("data")})
	}
	f.Add(frame)
	f.Add([]byte{byte(entryRequest), 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	s, err := NewServer(Options{Database: "/local", StateRoot: "sqsgate", Name: "a", Min: 1, Max: 1},
		func(_ context.Context, _ string, request []byte) ([]byte, error) { return request, nil })
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		ctx, cancel := context.WithCancel(t.Context())
		in := &incoming{s: s, ctx: ctx, idle: make(chan func()), out: newOutbox(), cancels: make(map[uint64]context.CancelFunc)}
		asked := 0
		failed := eachEntry(data, func(e entry) {
			if e.kind == entryRequest {
				asked++
			}
			in.take(e)
		})
		cancel()
		in.tasks.Wait()
		responses := 0
		for _, e := range in.out.take() {
			e.over()
			if e.kind != entryPing {
				responses++
			}
		}
		if responses != asked {
			t.Errorf("%d answers to %d requests, %v", responses, asked, failed)
		}
		if s.bytes.Load() != 0 || s.inFlight.count != 0 || len(in.cancels) != 0 {
			t.Errorf("%d bytes and %d requests are counted still", s.bytes.Load(), s.inFlight.count)
		}
		response := make(chan entry, 1)
		client := &stream{waiting: map[uint64]waiter{1 << 40: {response: response}}}
		_ = eachEntry(data, client.deliver) // what is wrong with it was found above
		if len(response) == 1 && (<-response).id != 1<<40 {
			t.Error("a request got the answer to another one")
		}
	})
}
