package journal

import (
	"strings"
	"testing"
)

func TestPath(t *testing.T) {
	for _, tt := range []struct {
		topic, consumer string
		incarnation     uint64
		want            string
	}{
		{"orders", "ydb-sqs-consumer", 0x2a, "state/journal/orders/__ydb-sqs-consumer__2a"},
		{"/dir/a_b.fifo", "c_1", 1, "state/journal/dir/a_5fb.fifo/__c_5f1__1"},
		{"orders", "ydb-sqs-consumer", 0, "state/journal/orders/__ydb-sqs-consumer"},
		{".hidden", "c", 0, "state/journal/_2ehidden/__c"},
	} {
		if got := Path("state", tt.topic, tt.consumer, tt.incarnation); got != tt.want {
			t.Errorf("Path(%q, %q, %d) = %q, want %q", tt.topic, tt.consumer, tt.incarnation, got, tt.want)
		}
	}
}

func TestPathsDiffer(t *testing.T) {
	seen := make(map[string]string)
	for _, q := range [][2]string{
		{"a", "b"}, {"a/b", "c"}, {"a/__b", "c"}, {"a", "__b"}, {"a_b", "c"}, {"a", "b/c"}, {"a.fifo", "c"}, {"a@b", "c"}, {".a", "b"}, {"a", "b__7"},
	} {
		for _, incarnation := range []uint64{0, 7, 8} {
			p := Path("/local/sqsgate", q[0], q[1], incarnation)
			if other, taken := seen[p]; taken {
				t.Errorf("%v and %s share %s", q, other, p)
			}
			seen[p] = q[0] + " " + q[1]
		}
	}
}

// Every legal topic and consumer name has a legal and unique journal path.
func TestPathOfLongNames(t *testing.T) {
	paths := map[string]string{}
	for _, name := range []string{
		strings.Repeat("_", 80), strings.Repeat("_", 86), strings.Repeat("_", 255), strings.Repeat("_", 254) + "a",
		strings.Repeat("_", 253) + "a_", strings.Repeat("x", 255),
	} {
		for _, p := range []string{Path("s", name, "c", 1<<63), Path("s", "t", name, 1<<63), Path("s", "t", name, 1<<62), Path("s", "t", name, 0)} {
			if other, ok := paths[p]; ok {
				t.Errorf("%q and %q share a journal", name, other)
			}
			paths[p] = name
			for part := range strings.SplitSeq(p, "/") {
				if len(part) > 255 {
					t.Errorf("a part of %d bytes: %s", len(part), part)
				}
			}
		}
	}
}

func TestFlatPath(t *testing.T) {
	if got, want := FlatPath("state", "/dir/a_b.fifo", "c", 0x2a), "state/journal/dir_2fa_5fb.fifo__c__2a"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	long := strings.Repeat("x", 255)
	seen := map[string]bool{}
	for _, q := range [][2]string{
		{"a", "b"},
		{"a/b", "c"},
		{"a", "b/c"},
		{"a__b", "c"},
		{"a", "b__c"},
		{long, "a"},
		{long, "b"},
		{"a", long},
		{long + "/" + long, "a"},
	} {
		for _, incarnation := range []uint64{7, 1 << 63} {
			p := FlatPath("s", q[0], q[1], incarnation)
			name := strings.TrimPrefix(p, "s/journal/")
			if seen[p] || len(name) > maxPart || strings.Contains(name, "/") {
				t.Errorf("%v has the journal %s, which is taken, too long or nested", q, p)
			}
			seen[p] = true
		}
	}
}
