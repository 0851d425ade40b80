package sqs

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"strconv"
)

// WrongMD5 is the code under which wrong digests of bodies are counted.
const WrongMD5 = "wrong MD5"

// digestEvery is the sampling interval of MD5 checks. Checking every message would take half of the
// client's CPU time per batched message. It is prime, so that every kind of call and every batch
// position is sampled.
const digestEvery = 17

// digests checks a sample of the MD5 digests that a server returns, starting with the first.
type digests struct{ seen, wrong int }

func (d *digests) check(body, reported []byte) {
	d.seen++
	if d.seen%digestEvery != 1 || reported == nil {
		return
	}
	if sum := md5.Sum(body); !bytes.EqualFold(hex.AppendEncode(nil, sum[:]), reported) {
		d.wrong++
	}
}

// sent parses the send result of one message. A result without an Id belongs to the first message.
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

// WrongDigests returns the number of wrong MD5 digests since its last call. Their messages still count
// as sent or received.
func (c *Conn) WrongDigests() (n int) {
	n = c.digests.wrong
	c.digests.wrong = 0
	return n
}
