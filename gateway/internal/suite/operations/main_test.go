package operations_test

import (
	"testing"

	"go.uber.org/goleak"

	"sqsgate/internal/testing/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	goleak.VerifyTestMain(m)
}

// object is a JSON object of a request or response.
type object = map[string]any
