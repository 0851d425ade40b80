package migrate

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/human"
)

// readElasticMQ translates the queues and aws sections of an ElasticMQ file.
func readElasticMQ(text string) (*Plan, error) {
	root, includes, err := parseHOCON(text)
	if err != nil {
		return nil, err
	}
	queues, ok := root["queues"].(object)
	if !ok {
		return nil, errors.New("there is no queues { ... } section; expected an ElasticMQ .conf or a GoAWS .yaml file")
	}
	p := new(Plan)
	aws, _ := root["aws"].(object) // nil if there is none
	p.SetLocation(aws.text("region"), aws.text("accountId"))
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		if keys, ok := queues[name].(object); ok {
			p.addElasticMQ(name, keys)
		} else {
			p.Notef("queue %q: it is not a { ... } section", name)
		}
	}
	for _, include := range includes {
		if !strings.Contains(include, "application.conf") && !strings.Contains(include, "reference.conf") {
			p.Notef("include %q: copy its contents into the file", include)
		}
	}
	delete(root, "queues")
	delete(root, "aws")
	if len(root) > 0 {
		p.Notef("server settings %q: see --listen, --public-url and --data-dir", slices.Sorted(maps.Keys(root)))
	}
	return p, nil
}

func (p *Plan) addElasticMQ(name string, keys object) {
	fifo := isTrue(keys.text("fifo"))
	suffixed := func(name string) string {
		if fifo && !api.IsFIFOName(name) {
			return name + ".fifo" // as ElasticMQ does
		}
		return name
	}
	durations := map[string]string{
		"defaultVisibilityTimeout": api.AttrVisibilityTimeout, "delay": api.AttrDelaySeconds, "receiveMessageWait": api.AttrWait,
	}
	attributes, tags := map[string]string{}, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		section, isSection := keys[key].(object)
		switch {
		case key == "fifo" && !isSection:
			// It is part of the name.
		case key == "contentBasedDeduplication":
			attributes[api.AttrContentBased] = strconv.FormatBool(isTrue(keys.text(key)))
		case durations[key] != "":
			attributes[durations[key]] = seconds(keys.text(key))
		case key == "deadLettersQueue" && isSection:
			attributes[api.AttrRedrivePolicy] = redrivePolicy(p.arn(suffixed(section.text("name"))), section.text("maxReceiveCount"))
		case key == "tags" && isSection:
			section.flatten("", tags)
		case isSection:
			p.Notef("queue %q: unknown section %q; a queue name with a dot must be in quotes", name, key)
		default:
			p.Notef("queue %q: sqsgate has no equivalent of %q", name, key)
		}
	}
	p.Add(suffixed(name), attributes, tags)
}

func isTrue(text string) bool { return text == "true" || text == "yes" || text == "on" }

// seconds converts a HOCON duration, in which a bare number is milliseconds. What is not a whole
// number of seconds is returned in a form that Plan.Add rejects with a note.
func seconds(text string) string {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "ms"
	}
	d, err := human.ParseDuration(text)
	if err != nil || d%time.Second != 0 {
		return text
	}
	return strconv.FormatInt(int64(d/time.Second), 10)
}
