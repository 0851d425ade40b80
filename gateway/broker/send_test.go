package broker

import (
	"fmt"
	"testing"

	"sqsgate/codec"
	"sqsgate/consumer"
)

func TestDistinct(t *testing.T) {
	t.Parallel()
	message := func(id, group string) codec.Message { return codec.Message{DeduplicationID: id, GroupID: group} }
	messages := []codec.Message{message("a", "g"), message("a", "h"), message("b", "g"), message("a", "g")}
	for perGroup, want := range map[bool]string{false: "[{a g} {b g}] [0 0 1 0]", true: "[{a g} {a h} {b g}] [0 1 2 0]"} {
		unique, idOf := distinct(messages, perGroup)
		var ids []consumer.DeduplicationID
		for _, m := range unique {
			ids = append(ids, consumer.DeduplicationID{ID: m.DeduplicationID, Group: m.GroupID})
		}
		if fmt.Sprint(ids, idOf) != want {
			t.Errorf("per group %t: %v %v, want %s", perGroup, ids, idOf, want)
		}
	}
}
