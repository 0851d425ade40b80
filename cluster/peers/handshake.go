package peers

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/tinylib/msgp/msgp"

	"sqsgate/cluster/packed"
)

const (
	magic = "sqsgate peer 1"
	// maxHandshakeMessage bounds the size of a handshake message, in bytes.
	maxHandshakeMessage = 4096
	// handshakeTimeout bounds the whole handshake.
	handshakeTimeout = 5 * time.Second
)

// RejectedError means that one side rejected the handshake.
type RejectedError struct {
	// Reason is "database", "protocol", "secret", "tls", or "greeting" for a malformed handshake.
	Reason string
	Text   string
}

func (e *RejectedError) Error() string { return "peer handshake rejected: " + e.Text }

func reject(reason, format string, args ...any) error {
	return &RejectedError{Reason: reason, Text: fmt.Sprintf(format, args...)}
}

// handshake runs either side of the handshake. The client sends its proof first, so that a server
// reveals nothing derived from its secret to unauthenticated clients.
func handshake(conn net.Conn, o *Options, client bool) (other hello, err error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return hello{}, err
	}
	mine, err := writeMessage(conn, newHello(o))
	if err != nil {
		return hello{}, err
	}
	theirs, err := readMessage(conn, &other)
	if err != nil {
		return hello{}, err
	}
	if err := o.checkCompatible(&other); err != nil {
		return other, abortHandshake(conn, err)
	}
	if client {
		err = prove(conn, o, "client", mine, theirs)
		if err == nil {
			err = check(conn, o, "server", mine, theirs)
		}
	} else {
		err = check(conn, o, "client", theirs, mine)
		if err == nil {
			err = prove(conn, o, "server", theirs, mine)
		}
	}
	if err != nil || !client { // on the server, gRPC clears the deadline after the HTTP/2 preface
		return other, err
	}
	return other, conn.SetDeadline(time.Time{})
}

func newHello(o *Options) *hello {
	h := &hello{Magic: magic, Min: o.Min, Max: o.Max, Database: o.Database, StateRoot: o.StateRoot, Name: o.Name, Instance: o.Instance, Nonce: make([]byte, 32)}
	_, _ = rand.Read(h.Nonce) // never fails
	return h
}

// checkCompatible returns an error unless the other side is a compatible gateway of the same deployment.
func (o *Options) checkCompatible(other *hello) error {
	switch {
	case other.Magic != magic || len(other.Nonce) != 32:
		return reject("greeting", "the other side is not a gateway of a compatible version")
	case other.Database != o.Database || other.StateRoot != o.StateRoot:
		return reject("database", "gateway %.64q uses database %.255s with state root %.255s, but this gateway uses %s with %s", other.Name, other.Database, other.StateRoot, o.Database, o.StateRoot)
	case other.Max < o.Min || other.Min > o.Max:
		return reject("protocol", "gateway %.64q supports protocols %d to %d, but this gateway supports %d to %d", other.Name, other.Min, other.Max, o.Min, o.Max)
	}
	return nil
}

// mac returns the proof that role knows the secret. It is valid only for this handshake.
func mac(secret []byte, role string, client, server []byte) []byte {
	h := hmac.New(sha256.New, secret)
	for _, part := range [][]byte{[]byte(role), client, server} {
		_, _ = h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(part)))) // writing to a hash never fails
		_, _ = h.Write(part)
	}
	return h.Sum(nil)
}

func prove(conn io.ReadWriter, o *Options, role string, client, server []byte) error {
	p := &proof{}
	for _, s := range o.Secrets {
		p.MACs = append(p.MACs, mac(s, role, client, server))
	}
	_, err := writeMessage(conn, p)
	return err
}

// check reads and verifies the proof of the other side.
func check(conn io.ReadWriter, o *Options, role string, client, server []byte) error {
	var p proof
	if _, err := readMessage(conn, &p); err != nil {
		return err
	}
	if p.Rejection != "" {
		return &RejectedError{Reason: p.Reason, Text: p.Rejection}
	}
	if len(o.Secrets) == 0 && len(p.MACs) == 0 {
		return nil
	}
	if len(p.MACs) > maxSecrets {
		return abortHandshake(conn, reject("greeting", "the other side offers %d secrets, at most %d are allowed", len(p.MACs), maxSecrets))
	}
	for _, theirs := range p.MACs {
		for _, s := range o.Secrets {
			if hmac.Equal(theirs, mac(s, role, client, server)) {
				return nil
			}
		}
	}
	return abortHandshake(conn, reject("secret", "the peer secrets do not match"))
}

// abortHandshake sends the reason for a rejection to the other side, and returns err.
func abortHandshake(conn io.Writer, err error) error {
	if rejected, ok := errors.AsType[*RejectedError](err); ok {
		_, _ = writeMessage(conn, &proof{Reason: rejected.Reason, Rejection: rejected.Text}) // best effort
	}
	return err
}

// writeMessage writes a length-prefixed message and returns its encoding.
func writeMessage(w io.Writer, message msgp.Marshaler) ([]byte, error) {
	data, err := message.MarshalMsg(nil)
	if err != nil {
		return nil, fmt.Errorf("encoding a handshake message: %w", err)
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...))
	return data, err
}

func readMessage(r io.Reader, message msgp.Unmarshaler) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, fmt.Errorf("reading a handshake message: %w", err)
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > maxHandshakeMessage {
		return nil, reject("greeting", "the handshake message has %d bytes, at most %d are allowed", n, maxHandshakeMessage)
	}
	data := make([]byte, n)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, fmt.Errorf("reading a handshake message: %w", err)
	}
	if err := packed.Unmarshal(data, message); err != nil {
		return nil, reject("greeting", "malformed handshake message: %v", err)
	}
	return data, nil
}
