package replica

// Settings returns the settings in the catalog log, or nil if it has none.
func (v *View) Settings() *Deployment {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.deployment
}

// ARNSettings returns what RecordARNSettings has stored last, or the zero value if the catalog log has no account.
func (v *View) ARNSettings() ARNSettings {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.arns
}

// Enforcement returns what RecordEnforcement has stored last, or the zero value.
func (v *View) Enforcement() Enforcement {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.enforcement
}

// Renames reports whether this gateway's queue root or default consumer differs from the recorded one. That is possible only
// before the log is admitted.
func (v *View) Renames() bool {
	recorded := v.Settings()
	return recorded != nil && *recorded != v.names.Deployment()
}

// Renamed converts a name under the recorded settings to the canonical name of the same topic and consumer under this
// gateway's. The queue need not exist. The result is "" if there is no such name. The name of an SNS entry stays as it is.
func (v *View) Renamed(name string) string {
	v.mu.RLock()
	defer v.mu.RUnlock()

	q := Queue{Name: name}
	_, q.Topic, q.Consumer, _ = v.state.names.Parse(name) // An invalid name has no topic, and so no new name.
	if renamed, ok := v.names.nameOf(&q); ok {
		return renamed
	}
	return ""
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
