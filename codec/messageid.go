package codec

import (
	"crypto/md5"
	"strconv"
)

// MessageID returns the ID of the message at an offset of a partition. It is an upper-case
// UUID derived from the MD5 of "<database>/<topic path>/<partition>/<offset>", with both
// paths absolute. YDB's own SQS endpoint uses the same rule, so both return the same ID.
func MessageID(database, topicPath string, partition, offset int64) string {
	return SaltedMessageID(database, topicPath, 0, partition, offset)
}

// SaltedMessageID returns the ID of a message in a topic that has a random salt. The salt makes its IDs differ from
// those of every other topic at the same path. "#<salt in hexadecimal>" is appended to the text that is hashed. With
// a salt of 0 it returns the same as MessageID.
func SaltedMessageID(database, topicPath string, salt uint64, partition, offset int64) string {
	var short [256]byte // avoids a heap allocation for most paths
	b := append(short[:0], database...)
	b = append(b, '/')
	b = append(b, topicPath...)
	b = append(b, '/')
	b = strconv.AppendInt(b, partition, 10)
	b = append(b, '/')
	b = strconv.AppendInt(b, offset, 10)
	if salt != 0 {
		b = strconv.AppendUint(append(b, '#'), salt, 16)
	}
	sum := md5.Sum(b)

	sum[6] = sum[6]&0x5f | 0x50
	sum[8] = sum[8]&0xbf | 0x80
	const digits = "0123456789ABCDEF"
	var id [36]byte
	at := 0
	for i, c := range sum {
		switch i {
		case 4, 6, 8, 10:
			id[at] = '-'
			at++
		}
		id[at], id[at+1] = digits[c>>4], digits[c&15]
		at += 2
	}
	return string(id[:])
}
