package load

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strconv"
	"time"
	"unicode/utf8"

	"sqsgate/cmd/sqsload/internal/ledger"
)

// minBody is large enough for a message's header.
const minBody = 80

const bodyPrefix = "sqsload/"

// bodies generates and verifies message bodies:
//
//	sqsload/<run>/<producer>/<number>/<group>/<when it was due, Unix microseconds>/<filler up to the size>
//
// The filler is random letters, so that storage cannot compress it much. It is copied from a shared
// block. Its offset and the body's size derive from the message's ID, so a receiver can detect
// corruption.
//
// With lines from a file, the ID selects a line, and the header overwrites its start. The body thus keeps its size,
// unless the line is shorter than the header.
type bodies struct {
	prefix []byte // includes the run's name
	filler []byte
	sizes  []int // selected by the message's ID
	lines  lines // if there are any, they replace filler and sizes
}

const (
	alphabet    = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-" // 64
	fillerSpots = 16 << 10
	sizeSpots   = 1 << 10
)

// newBodies creates a generator of bodies with log-uniform sizes from minBytes to maxBytes. Processes with the same
// random source can verify each other's bodies.
func newBodies(run string, minBytes, maxBytes int, r *rand.Rand) *bodies {
	b := &bodies{prefix: []byte(bodyPrefix + run + "/"), sizes: make([]int, sizeSpots), filler: make([]byte, fillerSpots+maxBytes)}
	for i := range b.filler {
		b.filler[i] = alphabet[r.IntN(len(alphabet))]
	}
	for i := range b.sizes {
		b.sizes[i] = int(math.Round(float64(minBytes) * math.Pow(float64(maxBytes)/float64(minBytes), float64(i)/(sizeSpots-1))))
	}
	return b
}

// fillerOffset returns where a message's filler starts in the block.
func fillerOffset(id ledger.ID) int { return (id.Producer*7919 + id.Seq*104729) % fillerSpots }

// size cycles through all sizes, in an order that does not align with batches.
func (b *bodies) size(id ledger.ID) int { return b.sizes[(id.Producer*389+id.Seq*619)%sizeSpots] }

func (b *bodies) append(to []byte, id ledger.ID, due time.Time) []byte {
	start := len(to)
	to = append(to, b.prefix...)
	for _, n := range [...]int64{int64(id.Producer), int64(id.Seq), int64(id.Group), due.UnixMicro()} {
		to = append(strconv.AppendInt(to, n, 10), '/')
	}
	return append(to, b.afterHeader(id, len(to)-start)...)
}

// afterHeader returns the rest of a message's body.
func (b *bodies) afterHeader(id ledger.ID, headerBytes int) []byte {
	if len(b.lines) == 0 {
		return b.filler[fillerOffset(id):][:max(b.size(id)-headerBytes, 0)]
	}

	line := b.lines.of(id).Body
	rest := line[min(headerBytes, len(line)):]
	for skipped := 1; skipped < utf8.UTFMax && len(rest) > 0 && !utf8.RuneStart(rest[0]); skipped++ { // SQS accepts no partial character.
		rest = rest[1:]
	}
	return rest
}

// parsedBody is the information in a message's body.
type parsedBody struct {
	id    ledger.ID
	due   time.Time
	whole bool // the body is not corrupt
}

// parse reads a message's header. ours is false for a message from another run or program.
func (b *bodies) parse(body []byte) (m parsedBody, ours bool) {
	rest, ok := bytes.CutPrefix(body, b.prefix)
	if !ok {
		return m, false
	}
	var fields [4]int64
	for i := range fields {
		end := bytes.IndexByte(rest, '/')
		if end < 0 {
			return m, false
		}
		v, err := strconv.ParseInt(string(rest[:end]), 10, 64)
		if err != nil {
			return m, false
		}
		fields[i] = v
		rest = rest[end+1:]
	}
	m.id = ledger.ID{Producer: int(fields[0]), Seq: int(fields[1]), Group: int(fields[2])}
	if m.id.Producer < 0 || m.id.Seq < 0 {
		return m, false
	}
	m.due = time.UnixMicro(fields[3])
	m.whole = bytes.Equal(rest, b.afterHeader(m.id, len(body)-len(rest)))
	return m, true
}
