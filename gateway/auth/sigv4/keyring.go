package sigv4

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sqsgate/gateway/api"
)

// Key is an access key with its permissions.
type Key struct {
	AccessKeyID string
	Secret      string
	// Principal is the holder's name, as SenderId shows it; default AccessKeyID.
	Principal string
	// Queues and Topics list the queues and SNS topics that the key is authorized for, each as an
	// api.NameRule. If both are nil, the key is authorized for all of them. Otherwise a nil or empty list allows
	// none. In a key with Topics, the entry "*" of either list matches every name.
	Queues []string
	Topics []string
	// Actions lists the actions that the key is authorized for. nil allows all actions, and an empty
	// list allows none. As in AWS policies, an action also covers its batch variant. SNS actions
	// have the prefix "sns:".
	Actions []string
}

// maxName bounds the length in bytes of access key IDs, as AWS does, and of principals.
const maxName = 128

func (k *Key) validate() error {
	switch {
	case !visible(k.AccessKeyID) || strings.ContainsAny(k.AccessKeyID, ",/="):
		return fmt.Errorf("sigv4: access key ID %q must be 1 to %d visible characters without , / =", k.AccessKeyID, maxName)
	case k.Secret == "":
		return fmt.Errorf("sigv4: access key %s has no secret", k.AccessKeyID)
	case !visible(k.Principal):
		return fmt.Errorf("sigv4: principal %q of access key %s must be 1 to %d visible characters", k.Principal, k.AccessKeyID, maxName)
	case slices.Contains(k.Queues, ""):
		return fmt.Errorf("sigv4: access key %s has an empty queue prefix; leave the list out to allow all queues", k.AccessKeyID)
	case slices.Contains(k.Topics, ""):
		return fmt.Errorf("sigv4: access key %s has an empty topic prefix; use * to allow all topics", k.AccessKeyID)
	case slices.Contains(k.Actions, ""):
		return fmt.Errorf("sigv4: access key %s has an empty action; leave the list out to allow all actions", k.AccessKeyID)
	}
	return nil
}

func visible(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
	}
	return s != "" && len(s) <= maxName
}

// keyring maps access key IDs to keys. It is immutable. In its keys, each nil list allows everything.
type keyring map[string]*Key

func newKeyring(keys []Key) (keyring, error) {
	ring := make(keyring, len(keys))
	for _, k := range keys {
		k.Principal = cmp.Or(k.Principal, k.AccessKeyID)
		if err := k.validate(); err != nil {
			return nil, err
		}
		if ring[k.AccessKeyID] != nil {
			return nil, fmt.Errorf("sigv4: access key %s is listed twice", k.AccessKeyID)
		}
		switch {
		case k.Topics != nil:
			k.Queues = rulesOf(k.Queues)
			k.Topics = rulesOf(k.Topics)
		case k.Queues != nil:
			k.Queues = slices.Clone(k.Queues)
			k.Topics = []string{}
		}
		k.Actions = slices.Clone(k.Actions) // preserves the difference between nil and empty
		for i, action := range k.Actions {
			k.Actions[i] = single(action)
		}
		ring[k.AccessKeyID] = &k
	}
	return ring, nil
}

// HasPrincipal reports whether an access key has the principal.
func (v *Verifier) HasPrincipal(name string) bool { return v.principals[name] }

func (r keyring) principals() map[string]bool {
	names := make(map[string]bool, len(r))
	for _, k := range r {
		names[k.Principal] = true
	}
	return names
}

// rulesOf copies an access key's list of names. A list with "*" becomes nil, which allows all names. It is
// used only for keys that have a Topics list.
func rulesOf(list []string) []string {
	if slices.Contains(list, "*") {
		return nil
	}
	return append([]string{}, list...)
}

// single returns the single-message variant of a batch action. Other actions are unchanged.
func single(action string) string { return strings.TrimSuffix(action, "Batch") }

// Identity is the holder of the key that signed a request. The zero Identity has no key and no
// permissions.
type Identity struct {
	AccessKeyID string
	Principal   string
	key         *Key
}

// AllowsAction reports whether the holder may call an action, regardless of queue restrictions.
// A holder who is authorized for no topic may call no SNS action.
func (i Identity) AllowsAction(action string) bool {
	if i.key == nil {
		return false
	}
	noTopics := i.key.Topics != nil && len(i.key.Topics) == 0
	if strings.HasPrefix(action, "sns:") && noTopics {
		return false
	}
	return i.key.Actions == nil || slices.Contains(i.key.Actions, single(action))
}

// Allows reports whether the holder may call an action on a queue.
func (i Identity) Allows(action, queueName string) bool {
	return i.AllowsAction(action) && covers(i.key.Queues, queueName)
}

// ListsQueue reports whether the key lists this very name for queues, as an exact name or as a prefix.
func (i Identity) ListsQueue(name string) bool {
	return i.key != nil && slices.ContainsFunc(i.key.Queues, func(rule string) bool {
		text, _ := api.NameRule(rule).Split()
		return text == name
	})
}

// AllowsTopic reports whether the holder may call an SNS action, such as "sns:Publish", on a topic.
func (i Identity) AllowsTopic(action, topicName string) bool {
	return i.AllowsAction(action) && covers(i.key.Topics, topicName)
}

func covers(rules []string, name string) bool {
	return rules == nil || slices.ContainsFunc(rules, func(rule string) bool { return api.NameRule(rule).Covers(name) })
}
