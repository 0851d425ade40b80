package homes

import (
	"log/slog"

	"sqsgate/cluster/members"
)

// Single returns the Homes of a gateway that has its topic server to itself, as with the embedded server. It owns every
// queue at all times. It starts no goroutine, exports no metrics, and need not be closed.
func Single() *Homes {
	h := &Homes{
		cluster: alone{}, log: slog.New(slog.DiscardHandler), metrics: newMetrics(nil),
		closing: make(chan struct{}), done: make(chan struct{}),
	}
	close(h.done)
	return h
}

// alone is the Cluster of a gateway that registers nowhere. Its view never changes.
type alone struct{}

func (alone) Home(string) (home members.Member, here, ok bool)  { return members.Member{}, true, true }
func (alone) Mandate(string) bool                               { return true }
func (alone) Members() (list []members.Member, self members.ID) { return nil, members.ID{} }
func (alone) Others() []members.Member                          { return nil }
func (alone) Version() int64                                    { return 0 }
func (alone) Changed() <-chan struct{}                          { return nil }
func (alone) Suspect(members.ID)                                {}
func (alone) Ready() error                                      { return nil }
