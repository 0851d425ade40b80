package console

import (
	"strconv"
	"testing"
)

func TestOnlyRecentPostsAreRepeats(t *testing.T) {
	t.Parallel()
	var posts recentPosts
	for i := range keptPosts + 1 {
		if posts.repeats(strconv.Itoa(i)) || posts.repeats("") {
			t.Fatalf("post %d, or one without an ID, counts as a repeat", i)
		}
	}

	if !posts.repeats("1") || !posts.repeats(strconv.Itoa(keptPosts)) || posts.repeats("0") {
		t.Errorf("want exactly the last %d IDs remembered", keptPosts)
	}
}
