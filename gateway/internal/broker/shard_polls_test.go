package broker

import "testing"

// A receive that finds messages wakes the next two, which find none and wait again.
func TestWokenPollsKeepTheirOrder(t *testing.T) {
	for _, comeBack := range [][]int{{0, 1}, {1, 0}} {
		s := newShardPolls(2)
		s.watched = s.all()
		var polls []*poll
		for range 3 {
			p := &poll{polls: s, woken: make(chan struct{}, 1)}
			polls = append(polls, p)
			s.choose(p)
		}
		s.wake(2)
		for _, i := range comeBack {
			<-polls[i].woken
			s.choose(polls[i])
		}
		for i, p := range polls {
			s.wake(1)
			if len(p.woken) != 1 {
				t.Errorf("after coming back in the order %v, poll %d is passed over", comeBack, i)
			}
		}
	}
}
