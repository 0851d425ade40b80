package config

// Console configures the web console on the admin port.
type Console struct {
	ReadOnly bool `name:"read-only" help:"Reject all changes in the web console at /ui/. It still shows messages."`
	Off      bool `name:"off" help:"Do not serve the web console, and keep no history for its charts."`
}
