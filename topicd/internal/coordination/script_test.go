package coordination

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// harness is a node with a clock and a store.
type harness struct {
	*Node
	now     time.Time
	records map[string][]byte
}

func newHarness(budget int) *harness {
	return &harness{Node: New(&Budget{Max: budget}), now: time.Unix(1000, 0), records: make(map[string][]byte)}
}

// flush stores the changes and returns the events.
func (h *harness) flush() []Event {
	effects := h.Effects()
	for _, c := range effects.Changes {
		h.records[string(c.Key)] = c.Value
		if c.Value == nil {
			delete(h.records, string(c.Key))
		}
	}
	return effects.Events
}

// reloaded returns the node that the records describe.
func (h *harness) reloaded(t *testing.T) *Node {
	t.Helper()
	n := New(&Budget{Max: h.budget.Max})
	for _, key := range slices.Sorted(maps.Keys(h.records)) {
		if err := n.Load([]byte(key), h.records[key]); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

// step runs a line of a script: "STREAM REQUEST" with the request in protobuf's text format, "STREAM detach",
// "pass DURATION", "restart AWAY", "crash", "expire SESSION" or "drop". The grace period is 10 s.
func (h *harness) step(t *testing.T, line string) {
	t.Helper()
	const grace = 10 * time.Second
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "pass":
		h.now = h.now.Add(must(time.ParseDuration(rest)))
		h.Tick(h.now)
	case "restart":
		h.Restart(h.now.Add(must(time.ParseDuration(rest))), grace)
	case "crash":
		h.Node = h.reloaded(t)
		h.Restart(h.now, grace)
	case "expire":
		h.Expire(must(strconv.ParseUint(rest, 10, 64)))
	case "drop":
		h.Drop()
	default:
		from, req := Stream(must(strconv.Atoi(word))), new(Ydb_Coordination.SessionRequest)
		if rest == "detach" {
			h.Detach(h.now, from)
		} else if err := prototext.Unmarshal([]byte(rest), req); err != nil {
			t.Fatal(err)
		} else if start := req.GetSessionStart(); start != nil {
			h.Start(h.now, from, start)
		} else {
			h.Handle(h.now, from, req)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// format prints the fields that are set, without issues. The output of prototext is unstable by design.
func format(m protoreflect.Message) string {
	var out []string
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		if !m.Has(f) || f.Name() == "issues" {
			continue
		}
		v := m.Get(f)
		switch {
		case f.IsList():
			for j := range v.List().Len() {
				out = append(out, fmt.Sprintf("%s{%s}", f.Name(), format(v.List().Get(j).Message())))
			}
		case f.Message() != nil:
			out = append(out, fmt.Sprintf("%s{%s}", f.Name(), format(v.Message())))
		case f.Enum() != nil:
			out = append(out, string(f.Enum().Values().ByNumber(v.Enum()).Name()))
		case f.Kind() == protoreflect.BytesKind:
			out = append(out, fmt.Sprintf("%s:%s", f.Name(), v.Bytes()))
		default:
			out = append(out, fmt.Sprintf("%s:%v", f.Name(), v))
		}
	}
	return strings.Join(out, " ")
}

func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		h := newHarness(1 << 20)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			d.MaybeScanArgs(t, "budget", &h.budget.Max)
			var out strings.Builder
			for line := range strings.Lines(d.Input) {
				h.step(t, strings.TrimSpace(line))
				for _, e := range h.flush() {
					fmt.Fprintf(&out, "%d <- %s\n", e.To, format(e.Message.ProtoReflect()))
				}
			}
			return out.String()
		})
	})
}
