package ui

import (
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"slices"
)

// field encodes a protobuf field of bytes or of a message.
func field(number byte, parts ...[]byte) []byte {
	value := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(value))), value...)
}

// one encodes a protobuf field with the number 1 as its value.
func one(number byte) []byte { return []byte{number << 3, 1} }

// writeToTopic writes a producer's first message through the Topic API. metadata has pairs of key and value.
// It speaks gRPC itself, which keeps the YDB SDK out of this module.
func (s *server) writeToTopic(path, producer, body string, metadata ...string) {
	s.t.Helper()
	s.writeEncoded(path, producer, codecRaw, body, metadata...)
}

const codecRaw, codecGzip = 1, 2

// writeEncoded is like writeToTopic for a body that is already encoded with the given codec.
func (s *server) writeEncoded(path, producer string, codec byte, body string, metadata ...string) {
	s.t.Helper()
	message := slices.Concat(one(1), field(2, one(1)), field(3, []byte(body))) // sequence number, creation time, data
	for i := 0; i < len(metadata); i += 2 {
		message = append(message, field(7, field(1, []byte(metadata[i])), field(2, []byte(metadata[i+1])))...)
	}
	initRequest := field(1, field(1, []byte(path)), field(2, []byte(producer)))
	writeRequest := field(2, field(1, message), []byte{2 << 3, codec})

	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	stream, requests := io.Pipe()
	defer requests.Close()

	send := func(request []byte) {
		frame := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request)))
		_, _ = requests.Write(append(frame, request...)) // The read of the response fails too.
	}

	go send(initRequest)
	responses := s.callTopicAPI(ctx, "StreamWrite", stream)
	defer responses.Close()

	s.skipFrame(responses)
	send(writeRequest)
	s.skipFrame(responses)
}

// callTopicAPI sends gRPC frames to a method, and returns the frames of the response.
func (s *server) callTopicAPI(ctx context.Context, method string, frames io.Reader) io.ReadCloser {
	s.t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.Topic+"/Ydb.Topic.V1.TopicService/"+method, frames)
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/grpc")
	r.Header.Set("X-Ydb-Database", "/local")

	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	s.t.Cleanup(transport.CloseIdleConnections)

	response, err := transport.RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	return response.Body
}

// skipFrame waits for a message of a gRPC stream.
func (s *server) skipFrame(stream io.Reader) {
	s.t.Helper()
	var header [5]byte
	_, err := io.ReadFull(stream, header[:])
	if err == nil {
		_, err = io.CopyN(io.Discard, stream, int64(binary.BigEndian.Uint32(header[1:])))
	}
	if err != nil {
		s.t.Fatalf("the call has ended: %v", err)
	}
}
