package operator

import (
	"fmt"
	"maps"
	"testing"
)

func TestOriginsKeepTheEarliestTimes(t *testing.T) {
	origins := Origins{}
	for _, m := range []Message{
		{DeadLetterSource: "dir/a@b", Sent: 5, Arrived: 9},
		{DeadLetterSource: "dir/a@b", Sent: 7, Arrived: 9},
		{DeadLetterSource: "future", Sent: 99, Arrived: 9},
		{DeadLetterSource: "subscribed", DeadLetterSubscription: "arn", Sent: 5, Arrived: 9},
		{DeadLetterSource: "no:queue,name", Sent: 3, Arrived: 9},
	} {
		origins.Add(&m)
	}

	const want = ":3,dir/a@b:5,future:9,subscribed:0"
	parsed, err := ParseOrigins(want)
	if origins.String() != want || err != nil || !maps.Equal(parsed, origins) {
		t.Errorf("the origins are %s, and are parsed as %s, %v", origins, parsed, err)
	}

	for i := range 2 * MaxOrigins {
		origins.Include(fmt.Sprint("q", i), 1)
	}
	if len(origins) != MaxOrigins+1 {
		t.Errorf("%d origins are kept", len(origins))
	}
}
