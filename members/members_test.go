package members

import (
	"fmt"
	"testing"
	"time"
)

var v1 = Protocols{Min: 1, Max: 1}

func join(id byte, name string) Record {
	return Record{Kind: Join, Member: ID{id}, Name: name, Protocols: v1}
}

func fold(t *testing.T, rs ...Record) *View {
	t.Helper()
	v := new(View)
	for i, r := range rs {
		if got := v.Apply(int64(i), r); got != Counted {
			t.Fatalf("record %d: outcome %d", i, got)
		}
	}
	return v
}

// Each possible log of six records about one member is applied in order. The result must match that of a model that
// searches the log backwards.
func TestEvictionIsVoidAfterAHeartbeat(t *testing.T) {
	const length = 6
	choices := []Record{join(1, "a"), {Kind: Beat, Member: ID{1}}, {Kind: Leave, Member: ID{1}}}
	for last := range int64(length) {
		choices = append(choices, Record{Kind: Expel, Member: ID{1}, Last: last})
	}
	log := make([]Record, 0, length)
	var try func(v View)
	try = func(v View) {
		if _, got := v.Member(ID{1}); got != alive(log) {
			t.Fatalf("member: %v, want %v, after %+v", got, !got, log)
		}
		if len(log) == length {
			return
		}
		for _, r := range choices {
			next := View{next: v.next, members: v.Members()}
			next.Apply(int64(len(log)), r)
			log = append(log, r)
			try(next)
			log = log[:len(log)-1]
		}
	}
	try(View{})
}

// alive finds the last record that ended the membership, and a join behind it.
func alive(log []Record) bool {
	if len(log) == 0 {
		return false
	}
	before, r := log[:len(log)-1], log[len(log)-1]
	switch r.Kind {
	case Join:
		return true
	case Leave:
		return false
	case Expel:
		return alive(before) && lastSign(before) != r.Last
	case Beat:
	}
	return alive(before)
}

// lastSign is the offset of the last beat, or of the join that began the
// membership if there is none behind it.
func lastSign(log []Record) int64 {
	for i := len(log) - 1; i >= 0; i-- {
		if log[i].Kind == Beat || log[i].Kind == Join && !alive(log[:i]) {
			return int64(i)
		}
	}
	return -1
}

func TestNewerMemberTakesTheName(t *testing.T) {
	v := fold(t, join(1, "a"), join(2, "a"))
	if m := v.Members(); len(m) != 1 || m[0].ID != (ID{2}) {
		t.Fatalf("members: %+v", m)
	}
	if got := v.Apply(2, Record{Kind: Beat, Member: ID{1}}); got != Void {
		t.Errorf("beat of the older one: outcome %d, want Void", got)
	}
}

// A reader that starts in the middle of the log has the full membership once it has read a heartbeat of each member.
func TestReadingFromTheMiddle(t *testing.T) {
	heartbeat := func(id byte, name string) Record {
		r := join(id, name)
		r.Kind = Beat
		return r
	}
	log := []Record{join(1, "a"), join(2, "b"), heartbeat(1, "a"), heartbeat(2, "b"), join(3, "c"), heartbeat(1, "a"), heartbeat(2, "b"), heartbeat(3, "c")}
	whole := fold(t, log...)
	for from := range 6 {
		v := new(View)
		for i, r := range log[from:] {
			v.Apply(int64(from+i), r)
		}
		for _, m := range whole.Members() {
			if got, ok := v.Member(m.ID); !ok || got.Last != m.Last || got.Name != m.Name {
				t.Errorf("from %d: %+v, want %+v", from, got, m)
			}
		}
	}
	whole.Apply(8, Record{Kind: Expel, Member: ID{3}, Last: 7})
	if got := whole.Apply(9, heartbeat(3, "c")); got != Void || len(whole.Members()) != 2 {
		t.Errorf("a beat of an expelled member: outcome %d, members %+v", got, whole.Members())
	}
}

func TestJoinWithoutCommonProtocolIsRejected(t *testing.T) {
	v := fold(t, join(1, "a"))
	newer := join(2, "b")
	newer.Protocols = Protocols{Min: 2, Max: 3}
	if got := v.Apply(1, newer); got != Refused {
		t.Errorf("outcome %d, want Refused", got)
	}
	newer.Protocols.Min = 1
	if got := v.Apply(2, newer); got != Counted {
		t.Errorf("outcome %d, want Counted", got)
	}
	again := join(3, "b")
	again.Protocols = Protocols{Min: 1, Max: 2}
	v = fold(t, Record{Kind: Join, Member: ID{2}, Name: "b", Protocols: Protocols{Min: 3, Max: 3}}, again)
	if m, ok := v.Home("q"); !ok || m.ID != again.Member {
		t.Errorf("home %+v, want the younger member of the name alone", m)
	}
}

func TestUnknownRecordsAreSkipped(t *testing.T) {
	v := fold(t, join(1, "a"))
	nameless, reversed := join(2, ""), join(3, "c")
	reversed.Protocols = Protocols{Min: 2, Max: 1}
	for i, r := range []Record{{}, {Kind: 200, Member: ID{1}}, nameless, reversed} {
		if got := v.Apply(int64(1+i), r); got != Skipped {
			t.Errorf("%+v: outcome %d, want Skipped", r, got)
		}
	}
	if len(v.Members()) != 1 || v.Next() != 5 {
		t.Errorf("members %+v, next %d", v.Members(), v.Next())
	}
	if got := v.Apply(0, Record{Kind: Leave, Member: ID{1}}); got != Void {
		t.Errorf("record behind the view: outcome %d, want Void", got)
	}
}

func TestOnlyQueuesOfTheLeaverMove(t *testing.T) {
	const queues = 3000
	v := fold(t, join(1, "a"), join(2, "b"), join(3, "c"))
	before := map[string]Member{}
	count := map[string]int{}
	for i := range queues {
		q := fmt.Sprintf("q%d", i)
		before[q], _ = v.Home(q)
		count[before[q].Name]++
	}
	for _, name := range []string{"a", "b", "c"} {
		if n := count[name]; n < queues/3*8/10 || n > queues/3*12/10 {
			t.Errorf("%s has %d of %d queues", name, n, queues)
		}
	}
	v.Apply(3, Record{Kind: Leave, Member: ID{2}})
	for q, was := range before {
		now, ok := v.Home(q)
		if !ok || now.Name == "b" || was.Name != "b" && now.ID != was.ID {
			t.Fatalf("%s moved from %s to %s", q, was.Name, now.Name)
		}
	}
}

func TestOwnershipLease(t *testing.T) {
	now := time.Now()
	v := fold(t, join(1, "a"))
	if v.Mandate(ID{1}, "q", now, now) {
		t.Error("mandate before a beat came back")
	}
	v.Apply(1, Record{Kind: Beat, Member: ID{1}})
	for _, c := range []struct {
		id   ID
		age  time.Duration
		want bool
	}{{ID{1}, 0, true}, {ID{1}, MandateAge, true}, {ID{1}, MandateAge + 1, false}, {ID{2}, 0, false}} {
		if got := v.Mandate(c.id, "q", now.Add(-c.age), now); got != c.want {
			t.Errorf("%v, %v old: %v, want %v", c.id[0], c.age, got, c.want)
		}
	}
	v.Apply(2, Record{Kind: Expel, Member: ID{1}, Last: 1})
	if v.Mandate(ID{1}, "q", now, now) {
		t.Error("mandate of an expelled member")
	}
	if _, ok := v.Home("q"); ok {
		t.Error("a home without members")
	}
}
