package sigv4

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Key is an access key with its permissions.
type Key struct {
	AccessKeyID string
	Secret      string
	// Principal is the holder's name, as SenderId shows it; default AccessKeyID.
	Principal string
	// Queues lists the queue name prefixes that the key is authorized for. nil allows all queues,
	// and an empty list allows none.
	Queues []string
	// Actions lists the actions that the key is authorized for. nil allows all actions, and an empty
	// list allows none. As in AWS policies, an action also covers its batch variant.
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

// keyring maps access key IDs to keys. It is immutable.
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
		k.Queues = slices.Clone(k.Queues) // preserves the difference between nil and empty
		k.Actions = slices.Clone(k.Actions)
		for i, action := range k.Actions {
			k.Actions[i] = single(action)
		}
		ring[k.AccessKeyID] = &k
	}
	return ring, nil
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
func (i Identity) AllowsAction(action string) bool {
	return i.key != nil && (i.key.Actions == nil || slices.Contains(i.key.Actions, single(action)))
}

// Unlimited reports whether the holder may call all actions on all queues.
func (i Identity) Unlimited() bool {
	return i.key != nil && i.key.Actions == nil && i.key.Queues == nil
}

// Allows reports whether the holder may call an action on a queue.
func (i Identity) Allows(action, queueName string) bool {
	if !i.AllowsAction(action) {
		return false
	}
	if i.key.Queues == nil {
		return true
	}
	return slices.ContainsFunc(i.key.Queues, func(prefix string) bool { return strings.HasPrefix(queueName, prefix) })
}
