package config

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// These functions lay the configuration's own declarations over saved ones, which must be well-formed. They work on
// nodes, so that errors keep their lines, and they change none, because aliases share nodes. Whatever is malformed or
// repeated in the configuration stays so, and is rejected later.

// overlayList merges the items of two lists that have the same value for the key id. The saved order is kept, because
// the first queue of a topic creates it.
func overlayList(own, saved *yaml.Node, id string) *yaml.Node {
	if own.Tag == "!!null" {
		return saved
	}
	if own.Kind != yaml.SequenceNode {
		return own
	}

	positions := make(map[string]int)
	for i, item := range saved.Content {
		_, name := entryOf(item, id)
		positions[name.Value] = i
	}

	merged := *own
	merged.Content = slices.Clone(saved.Content)
	for _, item := range own.Content {
		_, name := entryOf(item, id)
		i, both := positions[name.Value]
		if !both {
			merged.Content = append(merged.Content, item)
			continue
		}

		merged.Content[i] = overlayMapping(resolveAlias(item), resolveAlias(saved.Content[i]), overlayField)
		delete(positions, name.Value)
	}
	return &merged
}

// overlayField merges one field of a queue, topic or subscription.
func overlayField(key string, own, saved *yaml.Node) *yaml.Node {
	switch key {
	case "attributes":
		return overlayMapping(own, withoutReplacedScope(own, saved), ownValue)
	case "tags":
		return overlayMapping(own, saved, ownValue)
	case "subscriptions":
		return overlayList(own, saved, "queue")
	}
	return own
}

func ownValue(_ string, own, _ *yaml.Node) *yaml.Node { return own }

// overlayMapping returns the entries of two mappings. combine returns the value of a key that both have.
func overlayMapping(own, saved *yaml.Node, combine func(key string, own, saved *yaml.Node) *yaml.Node) *yaml.Node {
	if own.Tag == "!!null" {
		return saved
	}
	if own.Kind != yaml.MappingNode {
		return own
	}

	merged := *own
	merged.Content = mergedContent(own, verbatim)
	positions := make(map[string]int)
	for i := 0; i < len(merged.Content); i += 2 {
		positions[merged.Content[i].Value] = i + 1
	}

	for entry := range slices.Chunk(mergedContent(saved, verbatim), 2) {
		key, value := entry[0], entry[1]
		if i, both := positions[key.Value]; both {
			merged.Content[i] = combine(key.Value, resolveAlias(merged.Content[i]), resolveAlias(value))
		} else {
			merged.Content = append(merged.Content, key, value)
		}
	}
	return &merged
}

// respellSubscriptions changes the saved topics, so that they name each subscribed queue as the own topics do. A name may
// end in the default consumer, and a subscription for each spelling would deliver every message twice.
func respellSubscriptions(ownTopics, savedTopics *yaml.Node, defaultConsumer string) {
	savedByName := make(map[string]*yaml.Node)
	for _, topic := range savedTopics.Content {
		_, name := entryOf(topic, "name")
		savedByName[name.Value] = topic
	}

	for _, topic := range ownTopics.Content {
		_, name := entryOf(topic, "name")
		if savedByName[name.Value] == nil {
			continue
		}

		own := subscribedQueues(topic)
		saved := subscribedQueues(savedByName[name.Value])
		for queue := range own {
			other, isLong := strings.CutSuffix(queue, "@"+defaultConsumer)
			if !isLong {
				other += "@" + defaultConsumer
			}
			if saved[queue] == nil && saved[other] != nil && own[other] == nil {
				saved[other].Value = queue
			}
		}
	}
}

// subscribedQueues returns the nodes with the queue names of a topic's subscriptions, by name.
func subscribedQueues(topic *yaml.Node) map[string]*yaml.Node {
	queues := make(map[string]*yaml.Node)
	_, subscriptions := entryOf(topic, "subscriptions")
	for _, subscription := range subscriptions.Content {
		_, queue := entryOf(subscription, "queue")
		queues[queue.Value] = queue
	}
	return queues
}
