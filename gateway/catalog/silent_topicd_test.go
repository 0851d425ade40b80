package catalog_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
)

func TestSilentLogSessionsAreReplaced(t *testing.T) {
	for method, limit := range map[string]time.Duration{"StreamWrite": 6 * time.Second, "StreamRead": 15 * time.Second} {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t)
				c, _ := s.gateway(nil)
				if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "before"}); err != nil {
					t.Fatal(err)
				}
				if s.control.Silence(method, "") == 0 {
					t.Fatal("no session was open")
				}
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				if _, _, err := c.Create(ctx, catalog.CreateRequest{Name: "after"}); err != nil {
					t.Errorf("creating a queue within %v: %v", limit, err)
				}
			})
		})
	}
}
