package config

// RequiresCredentials reports whether the SQS port requires access keys or client certificates. Each other port then
// needs a credential of its own, or it would let callers bypass them.
func (g Gateway) RequiresCredentials() bool {
	return g.Auth.Mode == AuthSigV4 || g.SQSTLS.ClientCA != ""
}

// AdminLocked reports whether the admin port of a resolved configuration serves only health checks and metrics,
// because it lacks a credential.
func (g Gateway) AdminLocked() bool {
	return g.RequiresCredentials() && g.AdminToken == "" && g.AdminTLS.ClientCA == ""
}

// TopicAPILocked reports whether the Topic API rejects every client, because it lacks a login.
func (c Config) TopicAPILocked() bool {
	return c.RequiresCredentials() && c.Topics.User == "" && !c.Topics.Anonymous
}
