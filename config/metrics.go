package config

import (
	"regexp"
	"strconv"
)

// Metrics selects the queues whose depth, age and traffic are exported.
type Metrics struct {
	MaxQueues int    `name:"max-queues" default:"1000" help:"Maximum number of queues whose depth and age this gateway exports on /metrics. Queues with messages and dead-letter queues come first. The counters of traffic cover as many queues."`
	Queues    string `name:"queues" placeholder:"REGEXP" help:"Export depth, age and traffic only for queues whose whole name matches this regular expression, such as 'orders-.*|billing'. Default: all queues."`
}

// Filter compiles Queues. It returns nil if all queues are selected.
func (m Metrics) Filter() (*regexp.Regexp, error) {
	if m.Queues == "" {
		return nil, nil
	}
	if _, err := regexp.Compile(m.Queues); err != nil { // The error must quote what was typed.
		return nil, &Error{Key: "metrics-queues", Value: m.Queues, Err: err}
	}
	filter, err := regexp.Compile("^(?:" + m.Queues + ")$")
	if err != nil {
		return nil, &Error{Key: "metrics-queues", Value: m.Queues, Err: err}
	}
	return filter, nil
}

func (m Metrics) validate() error {
	if m.MaxQueues < 0 {
		return invalid("metrics-max-queues", strconv.Itoa(m.MaxQueues), "want at least 0")
	}
	_, err := m.Filter()
	return err
}
