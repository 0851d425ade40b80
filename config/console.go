package config

// Console configures the web console on the admin port.
type Console struct {
	ReadOnly bool `name:"read-only" help:"Reject all changes through the web console and the admin API. Both still show messages."`
	Off      bool `name:"off" help:"Do not serve the web console, and keep no history for its charts."`
}
