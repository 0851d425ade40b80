package backlog

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math/rand/v2"
	"strconv"

	"sqsgate/cmd/sqsload/internal/ledger"
)

// BodyBytes is the size of every message body that Fill sends.
const BodyBytes = 10_000

// body returns the body of a message: its number, a slash and random text. No two bodies share their text, so
// compression across messages gains nothing.
func body(number, size int) []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(number))
	random := make([]byte, base64.RawURLEncoding.DecodedLen(size))
	_, _ = rand.NewChaCha8(seed).Read(random) // it never fails
	header := []byte(strconv.Itoa(number) + "/")
	return base64.RawURLEncoding.AppendEncode(header, random)[:size]
}

func messageID(number int) ledger.ID { return ledger.ID{Seq: number, Group: -1} }

// identify returns the ID of a received message. It records the message if it is corrupt, or if it is not
// one of this many messages of this size.
func identify(l *ledger.Ledger, received []byte, messages, size int) (id ledger.ID, ours bool) {
	header, _, _ := bytes.Cut(received, []byte("/"))
	number, err := strconv.Atoi(string(header))
	if err != nil || number < 0 || number >= messages {
		l.Foreign()
		return id, false
	}
	id = messageID(number)
	if !bytes.Equal(received, body(number, size)) {
		l.Corrupt(id)
	}
	return id, true
}
