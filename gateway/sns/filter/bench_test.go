package filter

import (
	"fmt"
	"testing"
)

// BenchmarkBody reads an order once, and tests it against every policy.
func BenchmarkBody(b *testing.B) {
	for name, format := range map[string]string{
		"top":     `{"tenant":["t%d"]}`,
		"element": `{"items":{"sku":["s%d000"],"price":[{"numeric":[">",1]}]}}`,
	} {
		for _, kb := range []int{1, 10, 200} {
			body := []byte(`{"tenant":"t0","items":[` + numbered(`{"sku":"s%[1]d","quantity":%[1]d,"price":1.5}`, 24*kb) + `]}`)
			for _, count := range []int{1, 10, 1000} {
				b.Run(fmt.Sprintf("%s/%dKB/%d", name, kb, count), func(b *testing.B) {
					policies := make([]*Policy, count)
					for i := range policies {
						policies[i] = mustParse(b, fmt.Sprintf(format, i), Body)
					}
					fields := fieldsOf(policies)

					b.ReportAllocs()
					for b.Loop() {
						d := fields.Read(body)
						for _, p := range policies {
							_ = d.Covers(p) && d.Match(p)
						}
					}
				})
			}
		}
	}
}

func BenchmarkAttributes(b *testing.B) {
	list := attributes("kind", "String", "order", "tenant", "String", "t1", "total", "Number", "12.5")
	for name, policy := range map[string]string{"one": `{"tenant":["t1"]}`, "two": `{"kind":[{"prefix":"o"}],"total":[{"numeric":[">",20]}]}`} {
		b.Run(name, func(b *testing.B) {
			p := mustParse(b, policy, Attributes)
			b.ReportAllocs()
			for b.Loop() {
				p.Match(nil, list)
			}
		})
	}
}
