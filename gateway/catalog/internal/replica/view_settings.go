package replica

// Settings returns the settings in the catalog log, or nil if it has none.
func (v *View) Settings() *Deployment {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.deployment
}

// Account returns the account that RecordAccount has stored last, or "" if the catalog log has none.
func (v *View) Account() string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.account
}

// Obstacle returns why the recorded settings cannot change to this gateway's, or nil if they can.
func (v *View) Obstacle() error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.obstacle(v.names)
}

// Alias returns a queue name from the log that only a gateway with another default consumer can have written, or "".
func (v *View) Alias() string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.alias
}
