package catalog

import (
	"errors"
	"testing"

	"sqsgate/gateway/catalog/internal/appender"
)

func TestFullBacklogIsUnavailable(t *testing.T) {
	c := &Catalog{appender: appender.New[outcome](appender.Options{})}
	var err error
	for err == nil {
		_, _, err = c.enqueue([]byte("r"))
	}
	if !errors.Is(err, ErrUnavailable) || !errors.Is(err, appender.ErrBacklog) {
		t.Errorf("one record too many: %v", err)
	}
}
