package testbody

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
)

// Sample is a valid message body of one kind.
type Sample struct {
	Name string
	Text string
}

// Samples returns bodies with no escapes, with few and with many.
func Samples() []Sample {
	return []Sample{
		{"letters-1k", strings.Repeat("x", 1024)},
		{"lines-20k", strings.Repeat(strings.Repeat("some text ", 10)+"\n", 200)},
		{"json-1k", orders(1000)},
		{"json-200k", orders(200_000)},
	}
}

// orders returns a JSON array of at least size bytes. Its values differ in length, so that a CPU cannot
// predict where the quotes are.
func orders(size int) string {
	random := rand.New(rand.NewPCG(1, 1))

	var rows []string
	for size > 0 {
		id := random.Uint64() >> random.IntN(60)
		sku := random.Uint64() >> random.IntN(40)
		row := fmt.Sprintf(`{"id": %d, "name": "Заказ №%d", "sku": "%x", "tags": ["a", "b"]}`, id, len(rows), sku)
		rows = append(rows, row)
		size -= len(row)
	}
	return "[" + strings.Join(rows, ",") + "]"
}

// Mixtures yields count texts that consist of the common pieces and of runs of letters.
// Every second text also has one of the rare pieces.
func Mixtures(count int, common, rare []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		random := rand.New(rand.NewPCG(2, 2))
		for n := range count {
			pieces := make([]string, 1+random.IntN(60))
			for i := range pieces {
				pieces[i] = common[random.IntN(len(common))]
				if random.IntN(4) == 0 {
					pieces[i] = strings.Repeat("x", random.IntN(80))
				}
			}

			if n%2 == 1 {
				pieces[random.IntN(len(pieces))] = rare[random.IntN(len(rare))]
			}
			if !yield(strings.Join(pieces, "")) {
				return
			}
		}
	}
}

// Texts yields count mixtures of the characters that are special in UTF-8, JSON or XML, and of their neighbors.
// Every second one is not a valid message body.
func Texts(count int) iter.Seq[string] {
	valid := strings.Split("\t\n\r !\"#%&'+/;<=>?[\\]\x7f\u0080¢\u071c\u07ff\u0800№\ud7ff\ue000\uffbf\ufffd\U00010000\U0010ffff", "")
	invalid := []string{
		"\x00", "\b", "\f", "\x1f", "\ufffe", "\uffff", "\x80", "\xff", "\xc2", "\xef", "\xef\xbf", "\xf0\x90\x80",
		"\xc1\xbf", "\xe0\x9f\xbf", "\xed\xa0\x80", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80",
	}
	return Mixtures(count, valid, invalid)
}
