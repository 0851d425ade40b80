package config

import (
	"testing"

	"sqsgate/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}
