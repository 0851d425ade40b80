package groupid

import (
	"crypto/md5"
	"encoding/hex"
	"strings"

	"sqsgate/codec"
)

const (
	// Single is the group of all messages without a key if YdbDefaultGroup is single. Moves and journals store it.
	Single = "__single"
	// hashPrefix and the MD5 of a binary key or producer ID stand for that group.
	hashPrefix = "__md5_"
)

// Shown returns the MessageGroupId of a record. It is empty only if a standard queue's record has no key.
func Shown(r codec.Record, fifo bool) string {
	header := codec.Peek(r)
	group := header.Group(&r, fifo)

	switch {
	case group == "" && fifo:
		return codec.NoProducerGroup
	case group == "" || codec.ValidBody([]byte(group)):
		return group
	}
	sum := md5.Sum([]byte(group))
	return hashPrefix + hex.EncodeToString(sum[:])
}

// Hash returns the MD5 of the group that a result of Shown stands for, or zeros if that group has no name.
func Hash(shown string) [md5.Size]byte {
	if shown == codec.NoProducerGroup {
		return [md5.Size]byte{}
	}

	digits, hashed := strings.CutPrefix(shown, hashPrefix)
	sum, err := hex.DecodeString(digits)
	if hashed && err == nil && len(sum) == md5.Size {
		return [md5.Size]byte(sum)
	}
	return md5.Sum([]byte(shown))
}
