package ydb

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"sqsgate/internal/testing/testcheck"
)

// nameServer replaces the process's resolver. It gives every name two addresses.
type nameServer struct {
	t       *testing.T
	queries testcheck.Log // the type and the name of each query
}

func newNameServer(t *testing.T) *nameServer {
	s := &nameServer{t: t}
	var serving sync.WaitGroup
	connect := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		serving.Go(func() { s.serve(server) })
		return client, nil
	}

	original := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: connect}
	t.Cleanup(func() {
		net.DefaultResolver = original
		serving.Wait()
	})
	return s
}

// serve responds to one query, unless the client gives up. As over TCP, each message follows its length.
func (s *nameServer) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }() // Closing a pipe never fails.

	var length uint16
	if binary.Read(conn, binary.BigEndian, &length) != nil {
		return
	}
	query := make([]byte, length)
	if _, err := io.ReadFull(conn, query); err != nil {
		return
	}

	response, err := s.respond(query)
	if err != nil {
		s.t.Errorf("responding to a DNS query: %v", err)
		return
	}
	framed := binary.BigEndian.AppendUint16(nil, uint16(len(response)))
	_, _ = conn.Write(append(framed, response...)) // The client may have given up.
}

func (s *nameServer) respond(query []byte) ([]byte, error) {
	var message dnsmessage.Message
	if err := message.Unpack(query); err != nil {
		return nil, err
	}
	question := message.Questions[0]
	_, _ = io.WriteString(&s.queries, question.Type.String()+" "+question.Name.String()+"\n") // Writing to a Log never fails.

	message.Response = true
	message.Authoritative = true
	if question.Type == dnsmessage.TypeA {
		header := dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class}
		message.Answers = []dnsmessage.Resource{
			{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 2}}},
			{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 3}}},
		}
	}
	return message.Pack()
}

// The SDK's service configuration selects round robin, which connects to every address of a name. gRPC's own default
// stops at the first address that works.
func TestServiceConfigurationComesFromTheSDKAndNotFromDNS(t *testing.T) {
	names := newNameServer(t)
	listening, stop := new(server).start(t, "127.0.0.1:0")
	t.Cleanup(stop)

	var dialed testcheck.Log
	redirect := func(ctx context.Context, address string) (net.Conn, error) {
		_, _ = io.WriteString(&dialed, address+"\n") // Writing to a Log never fails.
		return new(net.Dialer).DialContext(ctx, "tcp", listening)
	}

	c := dial(t, Options{DSN: "grpc://ydb.test:2136/local", Dial: redirect})
	testcheck.EventuallySucceeds(t, 10*time.Second, "the connection", c.Ready)
	stream, err := c.Topics().StreamWrite(t.Context())
	testcheck.Must(t, err)
	testcheck.Must(t, stream.Send(writeRequest([]byte("a"))))
	_, err = stream.Recv()
	testcheck.Must(t, err)

	if got := names.queries.String(); !strings.Contains(got, "TypeA ydb.test.") || strings.Contains(got, "TypeTXT") {
		t.Errorf("want a query for the address, and none for a TXT record; got:\n%s", got)
	}
	testcheck.Eventually(t, 10*time.Second, "connections to both addresses", func() bool {
		return dialed.Has("127.0.0.2:2136") && dialed.Has("127.0.0.3:2136")
	})
}
