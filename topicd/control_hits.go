package topicd

// Hit describes one effect of an injected fault on a call or a session.
type Hit struct {
	Fault  string // the method of Control that injected the fault, such as "HoldAcks"
	Method string // of the affected call, such as "StreamWrite"
	Path   string // absolute; "" for Fail, Delay and LimitThroughput, which apply to every path
}

// OnHit calls report whenever a fault affects a call or a session, so that a test can detect a fault that
// reaches nothing. It omits the faults that return how many sessions they affected, and Intercept.
// report may be called concurrently, and must neither block nor call the Control.
func (c *Control) OnHit(report func(Hit)) { c.onHit.Store(&report) }

func (c *Control) hit(fault, method, path string) {
	if report := c.onHit.Load(); report != nil {
		(*report)(Hit{fault, method, path})
	}
}

// hitReaders reports a hit if any partition of the group has a reader.
func (c *Control) hitReaders(fault string, g *group) {
	g.mu.Lock()
	assigned := len(g.owner) > 0
	g.mu.Unlock()
	if assigned {
		c.hit(fault, "StreamRead", g.topic.entry.path)
	}
}
