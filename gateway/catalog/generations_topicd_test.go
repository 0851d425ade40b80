package catalog_test

import (
	"errors"
	"testing"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
)

func TestCatchUpFindsTheGenerationOfAnotherGateway(t *testing.T) {
	s := newServer(t)
	c, _ := s.gateway(nil)
	other, _ := s.gateway(nil)
	q, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "q.fifo", Attributes: map[string]string{"FifoQueue": "true"}})
	testcheck.Must(t, err)
	here := c.Generations(&q)
	there := other.Generations(&q)

	testcheck.Must(t, here.Raise(s.ctx(), 0))
	first := here.Current(0)
	testcheck.Must(t, there.Raise(s.ctx(), 0))
	second := there.Current(0)
	testcheck.Must(t, here.CatchUp(s.ctx()))
	if first == 0 || second <= first || here.Current(0) != second {
		t.Errorf("the generations were %d and %d, and a catch-up has found %d", first, second, here.Current(0))
	}

	_, err = c.Delete(s.ctx(), "q.fifo")
	testcheck.Must(t, err)
	if err := there.Raise(s.ctx(), 0); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("raising the generation of a deleted queue: %v", err)
	}
}
