package entry

import "strconv"

// Stage says what delivers a subscription. A subscription of the stage OwnConsumer passes through
// the others in order when it is converted. The numbers are stored in the catalog.
type Stage uint8

const (
	// OwnConsumer means that the subscription's own YDB consumer and journal deliver it. Gateways of
	// peer protocol 3 know no other stage.
	OwnConsumer Stage = iota
	// Frozen means that the topic's consumer holds a cursor for the subscription. Nothing is delivered
	// until the cut is recorded.
	Frozen
	// Cut means that the subscription's own consumer delivers the offsets below the cut. The topic's
	// consumer still only holds the cursor.
	Cut
	// Cursor means that the topic's consumer delivers the subscription.
	Cursor
)

func (s Stage) String() string {
	if s > Cursor {
		return "stage " + strconv.Itoa(int(s))
	}
	return [...]string{"own_consumer", "frozen", "cut", "cursor"}[s]
}

// Delivery says which publications a subscription gets, and what delivers them. Its maps hold offsets
// by partition ID, and a missing partition is 0. They are shared and must not be modified.
type Delivery struct {
	Stage Stage
	// Start holds the subscription's first offsets.
	Start map[int64]int64
	// Cut holds the first offsets that the subscription's own consumer does not deliver. A converted
	// subscription has it from the stage Cut on. Its cursor starts at the higher of Start and Cut.
	Cut map[int64]int64
	// Blocks means that large publications share lanes in blocks, like small ones. It is set when the subscription is
	// created, because a retry finds an earlier write only in the same lane.
	Blocks bool
}
