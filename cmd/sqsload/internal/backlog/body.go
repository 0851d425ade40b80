package backlog

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math/rand/v2"
	"strconv"

	"sqsgate/cmd/sqsload/ledger"
)

// BodyBytes is the size of every message body.
const BodyBytes = 10_000

// body returns the body of a message: its number, a slash and random text. No two bodies share their text, so
// compression across messages gains nothing.
func body(number int) []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(number))
	random := make([]byte, base64.RawURLEncoding.DecodedLen(BodyBytes))
	_, _ = rand.NewChaCha8(seed).Read(random) // it never fails
	header := []byte(strconv.Itoa(number) + "/")
	return base64.RawURLEncoding.AppendEncode(header, random)[:BodyBytes]
}

func messageID(number int) ledger.ID { return ledger.ID{Seq: number, Group: -1} }

// identify returns the ID of a received message, and records it if it is corrupt or not of this backlog.
func (q *Queue) identify(received []byte) (id ledger.ID, ours bool) {
	header, _, _ := bytes.Cut(received, []byte("/"))
	number, err := strconv.Atoi(string(header))
	if err != nil || number < 0 || number >= q.options.Messages {
		q.ledger.Foreign()
		return id, false
	}
	id = messageID(number)
	if !bytes.Equal(received, body(number)) {
		q.ledger.Corrupt(id)
	}
	return id, true
}
