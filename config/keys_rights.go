package config

import (
	"cmp"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
)

// Holder returns the key's principal, which defaults to its ID.
func (k *Key) Holder() string { return cmp.Or(k.Principal, k.AccessKeyID) }

// Cover reports whether each request that key allows is also allowed by one of the keys whose limits are no stricter.
func (k Keys) Cover(key Key) bool {
	key.Actions = withoutSQSPrefix(key.Actions)
	for _, action := range slices.Concat(Actions(), sns.Actions()) {
		for _, rule := range key.rules(action) {
			includes := func(own api.NameRule) bool { return own.Includes(rule) }
			covers := func(other Key) bool {
				return key.Limits.within(other.Limits) && slices.ContainsFunc(other.rules(action), includes)
			}
			if !slices.ContainsFunc(k, covers) {
				return false
			}
		}
	}
	return true
}

// rules returns the queues or topics on which the key allows an action. The empty prefix stands for all.
func (k *Key) rules(action string) (rules []api.NameRule) {
	list := k.Queues
	if isSNSAction(action) {
		list = k.Topics
	}

	switch {
	case k.Actions != nil && !slices.Contains(k.Actions, action):
		return nil
	case k.Queues == nil && k.Topics == nil, k.Topics != nil && slices.Contains(list, "*"):
		return []api.NameRule{""}
	}
	for _, rule := range list {
		rules = append(rules, api.NameRule(rule))
	}
	return rules
}

// within reports whether each limit is at least as strict as that of other.
func (l KeyLimits) within(other KeyLimits) bool {
	return atMost(l.RequestsPerSecond, other.RequestsPerSecond) && atMost(l.RequestBytes, other.RequestBytes) && atMost(l.Queues, other.Queues)
}

// atMost compares two limits for which zero means unlimited.
func atMost[T int | Bytes](limit, other T) bool { return other == 0 || (limit != 0 && limit <= other) }
