package partition

import "crypto/md5"

// GroupHash returns the key of a message group: the MD5 of its ID, as in YDB's own SQS
// endpoint. YDB also places producers by the MD5 of their ID.
func GroupHash(group string) [16]byte {
	return md5.Sum([]byte(group))
}
