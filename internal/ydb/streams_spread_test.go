package ydb

import (
	"fmt"
	"runtime"
	"testing"

	"google.golang.org/grpc/credentials/insecure"
)

func TestSessionsSpreadOverConnections(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		cpus, streams int
		want          string
	}{{7, 90, "[90]"}, {12, 16, "[16]"}, {12, 20, "[16 4]"}, {12, 90, "[30 30 30]"}, {8, 210, "[100 100 10]"}} {
		runtime.GOMAXPROCS(c.cpus)
		p, node := &streamPool{transport: insecure.NewCredentials()}, nodeAddress{target: "passthrough:///127.0.0.1:1"}
		for range c.streams {
			conn, _, err := p.reserve(node) // It does not connect.
			if err != nil {
				t.Fatal(err)
			}
			conn.limit.Store(100)
		}
		var got []int64
		for _, conn := range p.byNode[node] {
			got = append(got, conn.streams)
			if err := conn.Close(); err != nil {
				t.Error(err)
			}
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%d streams on %d CPUs: %v, want %s", c.streams, c.cpus, got, c.want)
		}
	}
}
