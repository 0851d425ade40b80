package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
)

// goAWSEnvironment is one top-level section of a GoAWS file.
type goAWSEnvironment struct {
	Region   string              `yaml:"Region"`
	Account  string              `yaml:"AccountId"`
	Defaults map[string]string   `yaml:"QueueAttributeDefaults"`
	Queues   []map[string]string `yaml:"Queues"`
	Topics   []struct {
		Name          string `yaml:"Name"`
		Subscriptions []struct {
			Queue string `yaml:"QueueName"`
		} `yaml:"Subscriptions"`
	} `yaml:"Topics"`
	Other map[string]any `yaml:",inline"`
}

// readGoAWS translates a GoAWS file, whose queue keys are the names of SQS attributes.
func readGoAWS(text, environment string) (*Plan, error) {
	var all map[string]goAWSEnvironment
	if err := yaml.Unmarshal([]byte(text), &all); err != nil {
		return nil, fmt.Errorf("not a GoAWS configuration: %q", err.Error())
	}
	names := slices.Sorted(maps.Keys(all))
	switch {
	case len(names) == 0:
		return nil, errors.New("the file is empty")
	case environment == "" && len(names) == 1:
		environment = names[0]
	case environment == "":
		environment = "Local"
	}
	env, ok := all[environment]
	if !ok {
		return nil, fmt.Errorf("there is no environment %q: choose one of %q with --environment", environment, names)
	}
	p := new(Plan)
	p.SetLocation(env.Region, env.Account)
	for _, keys := range env.Queues {
		attributes := map[string]string{}
		for _, from := range []map[string]string{env.Defaults, keys} {
			for key, value := range from {
				if key != "Name" && value != "0" { // GoAWS takes 0 for "not set"
					attributes[key] = value
				}
			}
		}
		p.Add(keys["Name"], attributes, nil)
	}
	for _, topic := range env.Topics {
		p.Notef("topic %q: sqsgate does not serve SNS; only the queues of its subscriptions are imported", topic.Name)
		for _, s := range topic.Subscriptions {
			if s.Queue != "" && p.Find(s.Queue) == nil {
				p.Add(s.Queue, env.Defaults, nil)
			}
		}
	}
	if len(env.Other) > 0 {
		p.Notef("server settings %q: see --listen, --public-url and --log-level", slices.Sorted(maps.Keys(env.Other)))
	}
	if others := slices.DeleteFunc(names, func(name string) bool { return name == environment }); len(others) > 0 {
		p.Notef("environments %q: choose one with --environment", others)
	}
	return p, nil
}
