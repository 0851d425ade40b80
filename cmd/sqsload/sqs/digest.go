package sqs

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"strconv"
)

// WrongMD5 is the code under which wrong digests of bodies are counted.
const WrongMD5 = "wrong MD5"

// digestEvery says which messages have their MD5 checked: it takes half of all that the load
// spends on a message in a batch. A prime, so that every kind of call and every place in a batch has its turn.
const digestEvery = 17

// digests checks the MD5s that a server reports of bodies, beginning with the first.
type digests struct{ seen, wrong int }

func (d *digests) check(body, reported []byte) {
	if d.seen++; d.seen%digestEvery != 1 || reported == nil {
		return
	}
	if sum := md5.Sum(body); !bytes.EqualFold(hex.AppendEncode(nil, sum[:]), reported) {
		d.wrong++
	}
}

// sent takes the result of one of the messages; without an Id it is that of the first.
func (d *digests) sent(in *scanner, messages ...Outgoing) {
	var reported []byte
	index := 0
	in.object(func(key []byte) {
		switch string(key) {
		case "Id":
			var err error
			if index, err = strconv.Atoi(string(in.text())); err != nil || index < 0 || index >= len(messages) {
				in.fail()
			}
		case "MD5OfMessageBody":
			reported = in.text()
		default:
			in.skip()
		}
	})
	if !in.failed {
		d.check(messages[index].Body, reported)
	}
}

// WrongDigests returns how many wrong MD5s were met since it was called last. Their messages
// count as sent or received all the same.
func (c *Conn) WrongDigests() (n int) {
	n, c.digests.wrong = c.digests.wrong, 0
	return n
}
