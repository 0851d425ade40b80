package ydb_test

import (
	"errors"
	"testing"

	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
)

func TestNoFailedCallSkipsHiddenMessages(t *testing.T) {
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		withTopic(t, func(t *testing.T, f *fixture) {
			testserver.HideBelow(f.control, topic, 2)
			reader := f.open(ydb.ReadRequest{Credit: 1 << 20})

			fault.During(t, f.control, func() {
				messages, _, err := reader.Read()
				if len(messages) > 0 || err == nil || reader.Position() != 0 {
					t.Errorf("read %d messages and %v, up to %d", len(messages), err, reader.Position())
				}
				if !fault.Hit() && !errors.Is(err, ydb.ErrHidden) {
					t.Errorf("the error is %v, want ErrHidden", err)
				}
			})
		})
	})
}
