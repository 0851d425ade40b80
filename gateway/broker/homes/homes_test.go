package homes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cluster/members"
	"sqsgate/cluster/peers"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testsize"
)

// gateways is a fake membership view. The local gateway is named "here".
type gateways struct {
	mu        sync.Mutex
	home      string
	names     []string // members
	left      []string
	next      int64
	changed   chan struct{}
	suspected []string
}

func knowing(home string, names ...string) *gateways {
	return &gateways{home: home, names: names, changed: make(chan struct{})}
}

func id(name string) (id members.ID) {
	copy(id[:], name)
	return id
}

func (g *gateways) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *gateways) Home(string) (members.Member, bool, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return members.Member{ID: id(g.home), Name: g.home, Peer: g.home}, g.home == "here", g.home != ""
}

func (g *gateways) Mandate(string) bool { return true }
func (g *gateways) Ready() error        { return nil }

func (g *gateways) Members() (list []members.Member, self members.ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range g.names {
		list = append(list, members.Member{ID: id(name), Name: name, Peer: name})
	}
	return list, id("here")
}

func (g *gateways) Others() []members.Member {
	g.mu.Lock()
	defer g.mu.Unlock()
	var list []members.Member
	for _, name := range append(slices.Clone(g.names), g.left...) {
		if name != "here" {
			list = append(list, members.Member{ID: id(name), Name: name, Peer: name})
		}
	}
	return list
}

func (g *gateways) Version() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.next
}

func (g *gateways) Changed() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changed
}

func (g *gateways) Suspect(of members.ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range g.names {
		if id(name) == of {
			g.suspected = append(g.suspected, name)
		}
	}
}

// wires fakes the connections, and defines how each gateway handles a request.
type wires struct {
	mu       sync.Mutex
	by       map[string]func(ctx context.Context, request string) (string, error)
	problems map[string]error
	asked    []string
}

func (w *wires) Do(ctx context.Context, address string, request []byte, _ func([]byte)) ([]byte, error) {
	w.mu.Lock()
	response := w.by[address]
	w.asked = append(w.asked, address+" "+string(request))
	w.mu.Unlock()
	if response == nil {
		return nil, peers.ErrNotSent
	}
	out, err := response(ctx, string(request))
	return []byte(out), err
}

func (w *wires) LastError(address string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.problems[address]
}

func (w *wires) Keep([]string) {}

// ask runs a request for at most ten seconds and returns the result.
func ask(t *testing.T, g *gateways, w *wires, here func() error) (string, error) {
	t.Helper()
	testsize.LimitVirtualTime(t)

	h := New(g, w, func(string) []byte { return nil }, slog.New(slog.DiscardHandler), nil)
	defer h.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	got := ""
	err := h.Do(ctx, &Request{
		Queue: "q", Name: "test",
		Here: func(context.Context) error {
			got = "here"
			return here()
		},
		Encode: func(relayed bool) ([]byte, error) { return fmt.Appendf(nil, "relayed %v", relayed), nil },
		Response: func(response []byte) error {
			switch got = string(response); got {
			case "elsewhere":
				return ErrElsewhere
			case "gone":
				return consumer.ErrQueueGone
			}
			return nil
		},
	})
	return got, err
}

func says(text string) func(context.Context, string) (string, error) {
	return func(context.Context, string) (string, error) { return text, nil }
}

func TestRequestsFindTheOwner(t *testing.T) {
	t.Parallel()
	rejected := errors.New("refused")
	for name, test := range map[string]struct {
		g     *gateways
		w     *wires
		later func(g *gateways) // after a second
		here  func() error
		want  string
		err   error
		least time.Duration
	}{
		"here":            {g: knowing("here", "here"), here: func() error { return nil }, want: "here"},
		"an error here":   {g: knowing("here", "here"), here: func() error { return rejected }, want: "here", err: rejected},
		"at another one":  {g: knowing("b", "here", "b"), w: &wires{by: map[string]func(context.Context, string) (string, error){"b": says("b")}}, want: "b"},
		"an error there":  {g: knowing("b", "here", "b"), w: &wires{by: map[string]func(context.Context, string) (string, error){"b": says("gone")}}, want: "gone", err: consumer.ErrQueueGone},
		"nowhere":         {g: knowing(""), err: consumer.ErrUnavailable, least: 10 * time.Second},
		"nowhere at once": {g: knowing(""), later: func(g *gateways) { g.change(func() { g.home = "here" }) }, here: func() error { return nil }, want: "here", least: time.Second},
		"moves away": {
			g: knowing("here", "here", "b"), w: &wires{by: map[string]func(context.Context, string) (string, error){"b": says("b")}},
			here:  func() error { return ErrAgain },
			later: func(g *gateways) { g.change(func() { g.home = "b" }) }, want: "b", least: time.Second,
		},
		"moves here": {
			g: knowing("b", "here", "b"), w: &wires{by: map[string]func(context.Context, string) (string, error){"b": says("elsewhere")}},
			later: func(g *gateways) { g.change(func() { g.home = "here" }) }, here: func() error { return nil }, want: "here", least: time.Second,
		},
		"unavailable at its home": {g: knowing("here", "here"), here: func() error { return ErrAgain }, want: "here", err: consumer.ErrUnavailable, least: 10 * time.Second},
		"relayed": {
			g: knowing("b", "here", "b", "c"), w: &wires{
				by: map[string]func(context.Context, string) (string, error){"c": func(_ context.Context, request string) (string, error) { return request, nil }},
			},
			want: "relayed true",
		},
		"cut off, relayed at once": {
			g: knowing("b", "here", "b", "c"), w: &wires{
				problems: map[string]error{"b": errors.New("nothing comes")},
				by: map[string]func(context.Context, string) (string, error){
					"b": func(context.Context, string) (string, error) { return "", rejected },
					"c": func(_ context.Context, request string) (string, error) { return request, nil },
				},
			},
			want: "relayed true",
		},
		"hangs, and is expelled": {
			g: knowing("b", "here", "b"), w: &wires{by: map[string]func(context.Context, string) (string, error){"b": func(ctx context.Context, _ string) (string, error) {
				<-ctx.Done()
				return "", fmt.Errorf("%w: %w", peers.ErrNoResponse, context.Cause(ctx))
			}}},
			later: func(g *gateways) { g.change(func() { g.home, g.names = "here", []string{"here"} }) }, here: func() error { return nil }, want: "here", least: time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				test.g.changed = make(chan struct{}) // must be created inside this bubble
				if test.w == nil {
					test.w = &wires{}
				}
				if test.later != nil {
					time.AfterFunc(time.Second, func() { test.later(test.g) })
				}
				began := time.Now()
				got, err := ask(t, test.g, test.w, test.here)
				if took := time.Since(began); got != test.want || !errors.Is(err, test.err) || (err == nil) != (test.err == nil) || took < test.least || took > test.least+200*time.Millisecond {
					t.Errorf("%q, %v after %v; want %q, %v after %v", got, err, took, test.want, test.err, test.least)
				}
			})
		})
	}
}

// Do waits for an owner that is leaving, and suspects one whose address refuses connections.
func TestLeavingAndRejecting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := knowing("b", "here", "b")
		w := &wires{by: map[string]func(context.Context, string) (string, error){"b": func(ctx context.Context, _ string) (string, error) {
			select {
			case <-time.After(3 * time.Second):
				return "b, leaving", nil
			case <-ctx.Done():
				return "", fmt.Errorf("%w: %w", peers.ErrNoResponse, ctx.Err())
			}
		}}}
		time.AfterFunc(time.Second, func() {
			g.change(func() {
				g.home = "here"
				g.names = []string{"here"}
				g.left = []string{"b"}
			})
		})
		if got, err := ask(t, g, w, func() error { return nil }); got != "b, leaving" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
		g = knowing("b", "here", "b")
		w = &wires{by: map[string]func(context.Context, string) (string, error){"b": func(context.Context, string) (string, error) { return "", peers.ErrNobodyListens }}}
		if _, err := ask(t, g, w, nil); !errors.Is(err, consumer.ErrUnavailable) || len(g.suspected) == 0 {
			t.Errorf("%v, suspected %v", err, g.suspected)
		}
	})
}

// Tell reaches all other gateways, and its wait is bounded.
func TestBroadcast(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := knowing("here", "here", "b", "c")
		g.left = []string{"d"}
		w := &wires{by: map[string]func(context.Context, string) (string, error){"b": says(""), "c": func(ctx context.Context, _ string) (string, error) {
			<-ctx.Done()
			return "", ctx.Err()
		}}}
		h := New(g, w, func(queue string) []byte { return []byte("release " + queue) }, slog.New(slog.DiscardHandler), nil)
		defer h.Close()
		began := time.Now()
		h.HandOff(t.Context(), "q")
		slices.Sort(w.asked)
		if want := []string{"b release q", "c release q", "d release q"}; !slices.Equal(w.asked, want) || time.Since(began) != handOffWait {
			t.Errorf("asked %q after %v", w.asked, time.Since(began))
		}
	})
}
