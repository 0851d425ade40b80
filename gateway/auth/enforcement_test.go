package auth

import "testing"

// The catalog stores these values. If one changed, an upgrade would look like a change of the settings.
func TestEnforcementKeepsItsStoredValues(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"off":                   func(o *Options) { o.Policies = ModeOff },
		"deny/f880bc458dd064f1": func(o *Options) { o.Policies = ModeDeny },
		"enforce/818403aac52a0cc9": func(o *Options) {
			o.Policies = ModeEnforce
			o.StrictARNs = true
			o.QueueRoot = "queues"
			o.ConditionKeys = []string{"b=2", "a=1"}
		},
	} {
		o := Options{Account: "123456789012", Region: "eu-west-1", DefaultConsumer: "sqsgate"}
		change(&o)
		if got := (&Policies{opts: &o}).Enforcement(); got != want {
			t.Errorf("Enforcement returned %q, want %q", got, want)
		}
	}
}
