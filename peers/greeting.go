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

	"sqsgate/internal/packed"
)

const (
	magic = "sqsgate peer 1"
	// maxGreeting bounds a message of the greeting, bytes.
	maxGreeting = 4096
	// greetingTimeout bounds the greeting as a whole.
	greetingTimeout = 5 * time.Second
)

// RefusedError is why two gateways do not speak with each other.
type RefusedError struct {
	// Reason is one of database, protocol, secret, greeting.
	Reason string
	Text   string
}

func (e *RefusedError) Error() string { return "the gateways do not belong together: " + e.Text }

func refuse(reason, format string, args ...any) error {
	return &RefusedError{Reason: reason, Text: fmt.Sprintf(format, args...)}
}

// greet is the greeting of either side. The client proves first, so that a server tells
// strangers nothing that depends on its secret.
func greet(conn net.Conn, o *Options, client bool) (other hello, err error) {
	if err := conn.SetDeadline(time.Now().Add(greetingTimeout)); err != nil {
		return hello{}, err
	}
	mine, err := say(conn, newHello(o))
	if err != nil {
		return hello{}, err
	}
	theirs, err := hear(conn, &other)
	if err != nil {
		return hello{}, err
	}
	if err := o.fits(&other); err != nil {
		return other, endGreeting(conn, err)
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
	if err != nil || !client { // gRPC lifts the deadline of a server, behind the beginning of HTTP/2
		return other, err
	}
	return other, conn.SetDeadline(time.Time{})
}

func newHello(o *Options) *hello {
	h := &hello{Magic: magic, Min: o.Min, Max: o.Max, Database: o.Database, StateRoot: o.StateRoot, Name: o.Name, Instance: o.Instance, Nonce: make([]byte, 32)}
	_, _ = rand.Read(h.Nonce) // never fails
	return h
}

// fits reports whether the other side is a gateway that this one can speak with.
func (o *Options) fits(other *hello) error {
	switch {
	case other.Magic != magic || len(other.Nonce) != 32:
		return refuse("greeting", "the other side is no gateway of this version")
	case other.Database != o.Database || other.StateRoot != o.StateRoot:
		return refuse("database", "%.64q is for database %.255s with state root %.255s, this one for %s with %s", other.Name, other.Database, other.StateRoot, o.Database, o.StateRoot)
	case other.Max < o.Min || other.Min > o.Max:
		return refuse("protocol", "%.64q speaks the protocols %d to %d, this one %d to %d", other.Name, other.Min, other.Max, o.Min, o.Max)
	}
	return nil
}

// mac proves that role knows the secret, in this greeting only.
func mac(secret []byte, role string, client, server []byte) []byte {
	h := hmac.New(sha256.New, secret)
	for _, part := range [][]byte{[]byte(role), client, server} {
		_, _ = h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(part)))) // a hash takes all
		_, _ = h.Write(part)
	}
	return h.Sum(nil)
}

func prove(conn io.ReadWriter, o *Options, role string, client, server []byte) error {
	p := &proof{}
	for _, s := range o.Secrets {
		p.MACs = append(p.MACs, mac(s, role, client, server))
	}
	_, err := say(conn, p)
	return err
}

// check hears the proof of the other side.
func check(conn io.ReadWriter, o *Options, role string, client, server []byte) error {
	var p proof
	if _, err := hear(conn, &p); err != nil {
		return err
	}
	if p.Refusal != "" {
		return &RefusedError{Reason: p.Reason, Text: p.Refusal}
	}
	if len(o.Secrets) == 0 && len(p.MACs) == 0 {
		return nil
	}
	if len(p.MACs) > maxSecrets {
		return endGreeting(conn, refuse("greeting", "the other side tries %d secrets, %d can be in use", len(p.MACs), maxSecrets))
	}
	for _, theirs := range p.MACs {
		for _, s := range o.Secrets {
			if hmac.Equal(theirs, mac(s, role, client, server)) {
				return nil
			}
		}
	}
	return endGreeting(conn, refuse("secret", "the secrets are not the same"))
}

// endGreeting tells the other side why, and returns that.
func endGreeting(conn io.Writer, err error) error {
	var refused *RefusedError
	if errors.As(err, &refused) {
		_, _ = say(conn, &proof{Reason: refused.Reason, Refusal: refused.Text}) // it may be gone
	}
	return err
}

// say sends a message behind its length.
func say(w io.Writer, message msgp.Marshaler) ([]byte, error) {
	data, err := message.MarshalMsg(nil)
	if err != nil {
		return nil, fmt.Errorf("encoding a greeting: %w", err)
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...))
	return data, err
}

func hear(r io.Reader, message msgp.Unmarshaler) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, fmt.Errorf("hearing a greeting: %w", err)
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > maxGreeting {
		return nil, refuse("greeting", "the greeting has %d bytes, %d are allowed", n, maxGreeting)
	}
	data := make([]byte, n)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, fmt.Errorf("hearing a greeting: %w", err)
	}
	if err := packed.Unmarshal(data, message); err != nil {
		return nil, refuse("greeting", "the greeting cannot be read: %v", err)
	}
	return data, nil
}
