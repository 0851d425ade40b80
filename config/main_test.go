package config

import (
	"testing"

	"sqsgate/internal/testing/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}
