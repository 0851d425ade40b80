package store

import (
	"encoding/binary"
	"fmt"
)

// ClockStep records that the clock was found behind a partition's last write time. Times are Unix milliseconds.
type ClockStep struct {
	End  int64 // offset of the first message after the step
	From int64 // the last write time before the step
	To   int64 // the time after the step
}

// PutClockSteps replaces the clock steps of a partition.
func (b *Batch) PutClockSteps(topic uint64, part uint32, steps []ClockStep) {
	value := []byte{formatVersion}
	for _, s := range steps {
		value = binary.AppendUvarint(value, uint64(s.End))
		value = binary.AppendUvarint(value, uint64(s.From))
		value = binary.AppendUvarint(value, uint64(s.To))
	}
	b.set(partitionKey(topic, kindClockSteps, part, ""), value)
}

// ClockSteps returns the clock steps of a topic's partitions, the oldest first.
func (s *Store) ClockSteps(topic uint64) (map[uint32][]ClockStep, error) {
	steps := make(map[uint32][]ClockStep)
	from, to := kindSpan(topic, kindClockSteps)
	err := s.scan(from, to, func(key, value []byte) error {
		if _, err := numbers(key, value, 0); err != nil { // This checks the version.
			return err
		}

		part := binary.BigEndian.Uint32(key[topicPrefixLen:])
		c := cursor{rest: value[1:]}
		for len(c.rest) > 0 && c.err == nil {
			step := ClockStep{End: int64(c.uvarint()), From: int64(c.uvarint()), To: int64(c.uvarint())}
			steps[part] = append(steps[part], step)
		}
		return c.err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the clock steps of topic %d: %w", topic, err)
	}
	return steps, nil
}
