// This file reads the FIFO messages that releases up to 0.5 stored. They have no Stamp. Release 0.5 marked its sends with
// a metadata item, and earlier releases did not mark them at all.

package codec

import "strings"

// IsUnstampedSend reports whether a record without a [Stamp] was written by a gateway for a client's send.
func IsUnstampedSend(r Record) bool {
	checked := indexOf(r.Metadata, keyChecked) >= 0
	return checked || strings.HasPrefix(r.ProducerID, senderPrefix)
}
