package consumer

import (
	"context"
	"time"

	"sqsgate/internal/ydb"
)

// scanCredit bounds the bytes under way in a scan.
const scanCredit = 4 << 20

// scanOverhead is what a message is expected to take of it beside its data, bytes.
const scanOverhead = 256

// source opens read sessions of one partition.
type source func(ctx context.Context, req ydb.ReadRequest) (*ydb.Reader, error)

// end is the offset behind the last message.
func (open source) end(ctx context.Context) (int64, error) {
	reader, err := open(ctx, ydb.ReadRequest{})
	if err != nil {
		return 0, err
	}
	defer reader.Close()
	_, end := reader.Bounds()
	return end, nil
}

// at returns the message at offset, or the first retained one behind it; ok is
// false when nothing that old or newer is retained.
func (open source) at(ctx context.Context, offset int64) (m ydb.Message, ok bool, err error) {
	reader, err := open(ctx, ydb.ReadRequest{Offset: offset, Credit: 1})
	if err != nil {
		return m, false, err
	}
	defer reader.Close()
	if start, end := reader.Bounds(); start >= end || offset >= end {
		return m, false, nil
	}
	messages, _, err := reader.Read()
	if err != nil {
		return m, false, err
	}
	return messages[0], true, nil
}

// since hands the messages of [from, upto) that were written at or after t to visit,
// in order.
func (open source) since(ctx context.Context, from int64, t time.Time, upto int64, visit func(*ydb.Message)) error {
	if from >= upto {
		return nil
	}
	last, ok, err := open.at(ctx, upto-1)
	if err != nil || !ok || last.WriteTime < t.UnixMilli() {
		return err // the server would wait for a newer message
	}
	// What the server sends beyond upto counts against the read quota as well.
	credit := min(scanCredit, min(upto-from, scanCredit)*int64(len(last.Data)+scanOverhead))
	reader, err := open(ctx, ydb.ReadRequest{Offset: from, Since: t, Credit: credit})
	if err != nil {
		return err
	}
	defer reader.Close()
	return reader.Upto(upto, func(m *ydb.Message) bool {
		// The server may go back to the beginning of a blob, to older messages.
		if m.WriteTime >= t.UnixMilli() {
			visit(m)
		}
		return true
	})
}

// each hands the messages of offsets, which ascend, to visit. Those that
// retention has removed are passed over.
func (open source) each(ctx context.Context, offsets []int64, visit func(*ydb.Message)) error {
	for len(offsets) > 0 {
		rest, err := open.run(ctx, offsets, visit)
		if err != nil {
			return err
		}
		offsets = rest
	}
	return nil
}

// runGap is how far apart two offsets may be to be read in one session.
const runGap = 200

// run reads from the first offset on as long as the next one is near.
func (open source) run(ctx context.Context, offsets []int64, visit func(*ydb.Message)) ([]int64, error) {
	reader, err := open(ctx, ydb.ReadRequest{Offset: offsets[0], Credit: 1})
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	if start, end := reader.Bounds(); start >= end {
		return nil, nil // everything was removed
	}
	for {
		messages, cost, err := reader.Read()
		if err != nil {
			return nil, err
		}
		for i := range messages {
			for len(offsets) > 0 && offsets[0] < messages[i].Offset {
				offsets = offsets[1:]
			}
			if len(offsets) > 0 && offsets[0] == messages[i].Offset {
				visit(&messages[i])
				offsets = offsets[1:]
			}
		}
		next := messages[len(messages)-1].Offset + 1
		if len(offsets) == 0 || offsets[0] > next+runGap {
			return offsets, nil
		}
		reader.Grant(max(cost, 256<<10))
	}
}
