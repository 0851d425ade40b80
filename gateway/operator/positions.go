package operator

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// EndsSeparator precedes the partitions' end offsets in a page token. A bulk action uses those offsets
// to ignore messages that arrive after it began.
const EndsSeparator = "."

// Position is the place of a message in its queue.
type Position struct{ Partition, Offset int64 }

// Position returns the place of the message.
func (m *Message) Position() Position { return Position{m.Partition, m.Offset} }

// Compare orders positions by partition and offset, which keeps the order of each message group.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Partition, other.Partition), cmp.Compare(p.Offset, other.Offset))
}

// Positions identifies up to MaxMessageLimit messages of one queue by partition and offset.
//
// Its text form is the base64 of a list of varints and their CRC-32. The list starts with Incarnation. Then, for each
// partition, come its ID, its number of runs of consecutive offsets, and the runs. If gap is a run's distance from the
// end of the previous run, a single offset is encoded as 2*gap, and a longer run as 2*gap+1 followed by its length.
type Positions struct {
	// Incarnation distinguishes the queue from an earlier one of the same name.
	Incarnation uint64
	List        []Position // ascending and distinct
}

// maxOffset is above any offset, and low enough that the run-length encoding cannot overflow.
const maxOffset = 1 << 61

var errPositions = errors.New("it is not the positions of a page of messages")

// NewPositions sorts a list in place, and removes its duplicates.
func NewPositions(incarnation uint64, list []Position) Positions {
	slices.SortFunc(list, Position.Compare)
	return Positions{Incarnation: incarnation, List: slices.Compact(list)}
}

// Contains reports whether a position is in the list.
func (p Positions) Contains(partition, offset int64) bool {
	_, found := slices.BinarySearchFunc(p.List, Position{partition, offset}, Position.Compare)
	return found
}

// Split returns the positions before the given position, and the remaining positions.
func (p Positions) Split(at Position) (before, rest Positions) {
	i, _ := slices.BinarySearchFunc(p.List, at, Position.Compare)
	return Positions{p.Incarnation, p.List[:i]}, Positions{p.Incarnation, p.List[i:]}
}

// String encodes the positions for ParsePositions. It returns "" for an empty list.
func (p Positions) String() string {
	if len(p.List) == 0 {
		return ""
	}
	raw := binary.AppendUvarint(nil, p.Incarnation)
	for len(p.List) > 0 {
		var same Positions
		same, p = p.Split(Position{Partition: p.List[0].Partition + 1})
		raw = appendPartition(raw, same.List)
	}
	return encodeToken(raw)
}

func appendPartition(raw []byte, list []Position) []byte {
	raw = binary.AppendUvarint(raw, uint64(list[0].Partition))
	var runs []byte
	var count uint64
	for end := int64(0); len(list) > 0; count++ {
		length := 1
		for length < len(list) && list[length].Offset == list[0].Offset+int64(length) {
			length++
		}
		distance := uint64(list[0].Offset - end)
		if length == 1 {
			runs = binary.AppendUvarint(runs, 2*distance)
		} else {
			runs = binary.AppendUvarint(runs, 2*distance+1)
			runs = binary.AppendUvarint(runs, uint64(length))
		}
		end = list[0].Offset + int64(length)
		list = list[length:]
	}
	return append(binary.AppendUvarint(raw, count), runs...)
}

// ParsePositions decodes the result of Positions.String. A checksum keeps corrupt input from selecting the wrong messages.
func ParsePositions(token string) (Positions, error) {
	raw, ok := decodeToken(token)
	if !ok {
		return Positions{}, errPositions
	}
	r := varints{rest: raw}
	p := Positions{Incarnation: r.next(math.MaxUint64)}
	for len(r.rest) > 0 {
		at := Position{Partition: int64(r.next(math.MaxInt32))}
		for range r.next(MaxMessageLimit) {
			run := r.next(2 * maxOffset)
			at.Offset += int64(run / 2)
			length := uint64(1)
			if run%2 == 1 {
				length = r.next(MaxMessageLimit)
			}
			if at.Offset >= maxOffset || len(p.List)+int(length) > MaxMessageLimit {
				return Positions{}, errPositions
			}
			for range length {
				p.List = append(p.List, at)
				at.Offset++
			}
		}
	}
	if r.failed || len(p.List) == 0 {
		return Positions{}, errPositions
	}
	return NewPositions(p.Incarnation, p.List), nil
}
