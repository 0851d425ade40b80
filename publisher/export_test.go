package publisher

// Held returns the number of groups, turns and requests that p holds.
func (p *Publisher) Held() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.groups) + p.turns.len() + p.inFlight
}
