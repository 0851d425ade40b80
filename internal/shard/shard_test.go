package shard

import (
	"math/big"
	"testing"
)

// bound is where partition i of n ends, as YDB rounds it.
func bound(i, n int) []byte {
	if i < 0 || i == n-1 {
		return nil
	}
	last := new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 128), big.NewInt(1))
	end := last.Div(last, big.NewInt(int64(n)))
	end.Mul(end, big.NewInt(int64(i+1)))
	return end.Sub(end, big.NewInt(1)).FillBytes(make([]byte, 16))
}

func TestEqualPartitionsLieInOneShard(t *testing.T) {
	for n := 1; n <= Max; n++ {
		for _, each := range []int{1, 2, 3, 7, 625} {
			for i := range n * each {
				from, to := bound(i-1, n*each), bound(i, n*each)
				var inside [16]byte
				copy(inside[:], from)
				new(big.Int).Add(new(big.Int).SetBytes(inside[:]), new(big.Int).Lsh(big.NewInt(1), 70)).FillBytes(inside[:])
				if got, ok := OfRange(from, to, n); !ok || got != i/each || OfKey(inside, n) != got {
					t.Fatalf("partition %d of %d is in shard %d of %d (%v), and its key in %d", i, n*each, got, n, ok, OfKey(inside, n))
				}
			}
		}
	}
}

func TestRangesThatSpanShards(t *testing.T) {
	for _, r := range [][2][]byte{{nil, nil}, {bound(0, 3), bound(1, 3)}, {{0x7f}, {0x80, 1}}} {
		if got, ok := OfRange(r[0], r[1], 2); ok {
			t.Errorf("%x is in shard %d", r, got)
		}
	}
}

func TestNames(t *testing.T) {
	if queue, shard, n := ParseName(Name("/db/a#1/2@c", 15, 16)); queue != "/db/a#1/2@c" || shard != 15 || n != 16 {
		t.Errorf("got %q, shard %d of %d", queue, shard, n)
	}
	for _, name := range []string{Name("q@c", 0, 1), "/db/a#1/2@c", "q#2/2", "q#-1/2", "q#0/17", "q#"} {
		if queue, shard, n := ParseName(name); queue != name || shard != 0 || n != 1 {
			t.Errorf("%q is %q, shard %d of %d", name, queue, shard, n)
		}
	}
}
