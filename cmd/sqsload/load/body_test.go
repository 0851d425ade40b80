package load

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/internal/payload"
)

func someBodies(run string, minBytes, maxBytes int) *bodies {
	return newBodies(run, minBytes, maxBytes, rand.New(rand.NewPCG(1, 2)))
}

func TestBodies(t *testing.T) {
	b, due := someBodies("3w5e11264sgsf", 1024, 1024), time.UnixMicro(1_800_000_000_123_456)
	for _, id := range []ledger.ID{{Group: -1}, {Producer: 4095, Seq: 1<<32 - 1, Group: 999_999}} {
		body := b.append(nil, id, due)
		if len(body) != 1024 {
			t.Errorf("%v: %d bytes", id, len(body))
		}
		got, ours := b.parse(body)
		if got.id != id || !ours || !got.whole || !got.due.Equal(due) {
			t.Errorf("%v read as %v, ours %v", id, got, ours)
		}
		body[len(body)-1] ^= 1
		if got, ours := b.parse(body); got.id != id || !ours || got.whole {
			t.Errorf("damaged %v read as %v, ours %v", id, got, ours)
		}
		if got, _ := b.parse(body[:1000]); got.whole {
			t.Error("a shorter body passes for whole")
		}
	}
	for _, foreign := range []string{"", "hello", "sqsload/other/0/0/0/1/x", "sqsload/3w5e11264sgsf/0/0/0/", "sqsload/3w5e11264sgsf/-1/0/0/1/", "sqsload/3w5e11264sgsf/a/0/0/1/"} {
		if _, ours := b.parse([]byte(foreign)); ours {
			t.Errorf("%q passes for ours", foreign)
		}
	}
}

// The longest header fits into the smallest body and needs no JSON escaping.
func TestSmallestBody(t *testing.T) {
	b := someBodies("zzzzzzzzzzzzz", minBody, minBody)
	body := b.append(nil, ledger.ID{Producer: maxInstances * maxConnections, Seq: 1<<32 - 1, Group: 9_999_999}, time.UnixMicro(9_999_999_999_999_999))
	if len(body) != minBody || bytes.ContainsAny(body, "\"\\\n") {
		t.Errorf("%q", body)
	}
}

// Sizes are spread over the orders of magnitude, and another process expects the same ones.
func TestSizes(t *testing.T) {
	b, other := someBodies("run", 100, 10_000), someBodies("run", 100, 10_000)
	var sizes []int
	for seq := range 10_000 {
		id := ledger.ID{Producer: 3, Seq: seq, Group: -1}
		body := b.append(nil, id, time.UnixMicro(1))
		if got, ours := other.parse(body); !ours || !got.whole {
			t.Fatalf("message %d is strange to the other process", seq)
		}
		sizes = append(sizes, len(body))
	}
	slices.Sort(sizes)
	if sizes[0] != 100 || sizes[9999] != 10_000 || sizes[5000] < 900 || sizes[5000] > 1100 {
		t.Errorf("from %d over %d to %d", sizes[0], sizes[5000], sizes[9999])
	}
}

func TestBodiesFromLines(t *testing.T) {
	b := someBodies("3w5e11264sgsf", minBody, minBody)
	b.lines = newLines(append(jsonLines(), payload.Line{Body: []byte("{}")}))

	bySize := map[int]int{}
	for seq := 1000; seq < 1300; seq++ {
		id := ledger.ID{Producer: 3, Seq: seq, Group: -1}
		body := b.append(nil, id, time.UnixMicro(1))
		bySize[len(body)]++
		if got, ours := b.parse(body); !ours || !got.whole || got.id != id {
			t.Fatalf("%q is read as %+v", body, got)
		}

		if got, _ := b.parse(append(body, ' ')); got.whole {
			t.Fatalf("a longer body passes for %q", body)
		}
		body[len(body)-1] ^= 1
		if got, _ := b.parse(body); got.whole {
			t.Fatalf("the damaged body %q passes", body)
		}
	}

	for _, size := range []int{len("sqsload/3w5e11264sgsf/3/1000/-1/1/"), 200, 600} {
		if n := bySize[size]; n < 98 || n > 102 {
			t.Errorf("%d of 300 bodies have %d bytes", n, size)
		}
	}
}

func TestHeaderCutsNoCharacterInHalf(t *testing.T) {
	b := someBodies("run", minBody, minBody)
	b.lines = newLines([]payload.Line{{Body: []byte(`"` + strings.Repeat("😀", 30) + `"`)}})
	for _, seq := range []int{1, 10, 100, 1000} {
		body := b.append(nil, ledger.ID{Seq: seq, Group: -1}, time.UnixMicro(1))
		if got, _ := b.parse(body); !got.whole || !utf8.Valid(body) || len(body) < len(b.lines[0].Body)-3 {
			t.Errorf("the body %q is damaged", body)
		}
	}
}
