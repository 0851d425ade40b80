package replica

import (
	"errors"
	"testing"

	"sqsgate/gateway/catalog/internal/appender"
	"sqsgate/gateway/catalog/internal/scheme"
)

func TestFullBacklogIsUnavailable(t *testing.T) {
	c := &Log{appender: appender.New[Outcome](appender.Options{})}
	var err error
	for err == nil {
		_, _, err = c.enqueue([]byte("r"))
	}
	if !errors.Is(err, scheme.ErrUnavailable) || !errors.Is(err, appender.ErrBacklog) {
		t.Errorf("one record too many: %v", err)
	}
}
