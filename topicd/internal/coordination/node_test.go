package coordination

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// durable prints the state that must survive a restart.
func durable(n *Node) string {
	var b strings.Builder
	fmt.Fprintln(&b, n.lastSession, n.lastOrder)
	for _, s := range sorted(n.sessions) {
		fmt.Fprintln(&b, s.id, s.timeout, string(s.key), s.description, len(s.holds))
	}
	for _, sem := range sorted(n.semaphores) {
		fmt.Fprintln(&b, sem.name, string(sem.data), sem.limit, sem.ephemeral, sem.count, sem.owners)
		for _, h := range sem.holds {
			fmt.Fprintln(&b, h.order, h.session.id, h.count, h.timeoutMs, string(h.data), h.owner)
		}
	}
	return b.String()
}

// After any step, the records restore the same state, the budget is exact, and the invariants hold.
func TestRandomSteps(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		h, streams := newHarness(2000+r.IntN(4000)), 0
		for range 400 {
			from, name, data := max(streams-r.IntN(5), 1), r.IntN(3), strings.Repeat("x", r.IntN(3)*100)
			acquire := fmt.Sprintf("%d acquire_semaphore{name:'%d' count:%d timeout_millis:%d data:'%s' ephemeral:%t}", from, name, r.IntN(4), r.IntN(3)*2000, data, name == 0)
			lines := []string{
				acquire, acquire, acquire, acquire, acquire,
				fmt.Sprintf("%d session_start{timeout_millis:3000 description:'%s'}", streams+1, data),
				fmt.Sprintf("%d session_start{timeout_millis:2000 session_id:%d}", streams+1, h.lastSession),
				fmt.Sprintf("%d create_semaphore{name:'%d' limit:3 data:'%s'}", from, 1+name%2, data),
				fmt.Sprintf("%d update_semaphore{name:'%d' data:'%s'}", from, name, data),
				fmt.Sprintf("%d delete_semaphore{name:'%d' force:%t}", from, name, r.IntN(3) == 0),
				fmt.Sprintf("%d release_semaphore{name:'%d'}", from, name),
				fmt.Sprintf("%d describe_semaphore{name:'%d' watch_owners:true}", from, name),
				[]string{fmt.Sprint(from, " detach"), fmt.Sprint(from, " session_stop{}"), "expire 1", "crash", "restart 0s"}[r.IntN(5)],
				"pass 1s",
			}
			line := lines[r.IntN(len(lines))]
			if strings.Contains(line, "session_start") {
				streams++
			}
			h.step(t, line)
			for _, e := range h.flush() {
				if e.To == 0 {
					t.Fatalf("seed %d, %s: %v has no stream", seed, line, e.Message)
				}
			}
			reloaded := h.reloaded(t)
			if got, want := durable(reloaded), durable(h.Node); got != want {
				t.Fatalf("seed %d, %s: the records hold\n%swant\n%s", seed, line, got, want)
			}
			watches := 0
			for _, sem := range h.semaphores {
				watches += len(sem.watches)
				if sem.count > sem.limit || sem.ephemeral && len(sem.holds) == 0 {
					t.Fatalf("seed %d, %s: the state is\n%s", seed, line, durable(h.Node))
				}
			}
			if want := reloaded.budget.used + watches*overhead; h.budget.used != want || want > h.budget.Max {
				t.Fatalf("seed %d, %s: %d of %d bytes are used, want %d", seed, line, h.budget.used, h.budget.Max, want)
			}
		}
		h.Drop()
		if h.budget.used != 0 {
			t.Errorf("seed %d: a dropped node uses %d bytes", seed, h.budget.used)
		}
	}
}

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		request string // %s stands for a text, %d for a number
		limit   int
	}{
		{"2 session_start{description:'%s'}", 1024},
		{"2 session_start{protection_key:'%s'}", 16},
		{"2 session_start{timeout_millis:%d}", 1_800_000},
		{"1 create_semaphore{name:'%s' limit:1}", 1024},
		{"1 create_semaphore{name:'new' limit:1 data:'%s'}", 1 << 20},
		{"1 update_semaphore{name:'s' data:'%s'}", 1 << 20},
		{"1 acquire_semaphore{name:'s' count:1 data:'%s'}", 1 << 20},
		{"1 acquire_semaphore{name:'%s' count:1 ephemeral:true}", 1024},
		{"1 acquire_semaphore{name:'s' count:1 timeout_millis:%d}", 86_400_000},
		{"1 acquire_semaphore{name:'s' count:%d}", 5},
	} {
		for _, n := range []int{c.limit, c.limit + 1} {
			h := newHarness(4 << 20)
			h.step(t, "1 session_start{}")
			h.step(t, "1 create_semaphore{name:'s' limit:5}")
			h.flush()
			if strings.Contains(c.request, "%s") {
				h.step(t, fmt.Sprintf(c.request, strings.Repeat("x", n)))
			} else {
				h.step(t, fmt.Sprintf(c.request, n))
			}
			got := format(h.flush()[0].Message.ProtoReflect())
			if accepted := strings.Contains(got, "SUCCESS") || strings.Contains(got, "started"); n == c.limit && !accepted || n > c.limit && !strings.Contains(got, "BAD_REQUEST") {
				t.Errorf("%s with %d: %s", c.request, n, got)
			}
		}
	}
}

func TestSessionLimit(t *testing.T) {
	h := newHarness(32 << 20)
	for i := range Stream(maxSessions + 1) {
		h.Start(h.now, i+1, nil)
	}
	events := h.flush()
	if got := format(events[maxSessions].Message.ProtoReflect()); len(h.sessions) != maxSessions || got != "failure{PRECONDITION_FAILED}" {
		t.Errorf("%d sessions, and then %s", len(h.sessions), got)
	}
}

func TestGracePeriod(t *testing.T) {
	const s = time.Second
	for _, c := range []struct{ selfCheck, grace, want time.Duration }{
		{0, 0, 10 * s},
		{0, 60 * s, 30 * s},
		{0, s, 2 * s},
		{time.Millisecond, s, 1500 * time.Millisecond},
		{60 * s, 0, 11 * s},
	} {
		if got := GracePeriod(c.selfCheck, c.grace); got != c.want {
			t.Errorf("GracePeriod(%v, %v) = %v, want %v", c.selfCheck, c.grace, got, c.want)
		}
	}
}

// Load rejects corrupt records or leaves a node that works.
func FuzzLoad(f *testing.F) {
	f.Add([]byte{kindSession, 0, 0, 0, 0, 0, 0, 0, 2}, []byte{1, 9, 'k'})
	f.Add([]byte{kindHold, 0, 0, 0, 0, 0, 0, 0, 1, 's'}, []byte{7, 1, 0})
	f.Add([]byte{kindCounters}, []byte{0x80})
	f.Add([]byte{}, []byte{})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		h := newHarness(1 << 20)
		h.step(t, "1 session_start{}")
		h.step(t, "1 acquire_semaphore{name:'s' count:1 ephemeral:true}")
		h.flush()
		if _, ok := h.records[string(key)]; ok && key[0] != kindCounters {
			return // a store has each key once
		}
		n := h.reloaded(t)
		if n.Load(key, value) != nil {
			return
		}
		n.Restart(h.now, 0)
		n.Tick(h.now.AddDate(300, 0, 0))
		if len(n.sessions) > 0 {
			t.Errorf("sessions outlive their timeouts:\n%s", durable(n))
		}
	})
}
