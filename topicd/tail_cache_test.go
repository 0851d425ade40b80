package topicd

import (
	"testing"

	"sqsgate/topicd/store"
)

func TestTailCacheForgetsDroppedTopics(t *testing.T) {
	c := tailCache{max: 1000}
	add := func(p *partition) {
		p.tail.append([]*store.Message{{}})
		c.add(p, 1, 10)
	}
	dropped := &partition{topic: new(topic)}
	live := &partition{topic: new(topic)}
	add(dropped)
	add(live)
	add(dropped)
	dropped.topic.gone.Store(true)
	c.droppedTopics.Add(1)
	add(live)
	if len(c.items) != 2 || c.size.Load() != 20 || len(dropped.tail.msgs) != 0 || len(live.tail.msgs) != 2 {
		t.Errorf("the cache has %d items of %d bytes, and %d dropped messages", len(c.items), c.size.Load(), len(dropped.tail.msgs))
	}
}
