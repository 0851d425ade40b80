package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"strings"
	"sync"
)

// digest is a SHA-256 sum, or a key of that size.
type digest = [sha256.Size]byte

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// derive derives the signing key for one day, region and service.
func derive(secret, date, region, service string) digest {
	key := mac([]byte("AWS4"+secret), date)
	key = mac(key, region)
	key = mac(key, service)
	return digest(mac(key, terminator))
}

// derived is a bounded cache of derived keys.
type derived struct {
	maxKeys int

	mu   sync.RWMutex
	keys map[derivedID]digest
}

type derivedID struct{ accessKeyID, date, region, service string }

// clone returns a copy that does not keep the request's headers in memory.
func (id derivedID) clone() derivedID {
	return derivedID{strings.Clone(id.accessKeyID), strings.Clone(id.date), strings.Clone(id.region), strings.Clone(id.service)}
}

func newDerived(maxKeys int) *derived {
	return &derived{maxKeys: maxKeys, keys: make(map[derivedID]digest)}
}

func (d *derived) get(id derivedID) (digest, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	key, found := d.keys[id]
	return key, found
}

// put caches a key that has verified a signature. A full cache evicts an arbitrary entry; a key
// that is still in use is cached again by its next request.
func (d *derived) put(id derivedID, key digest) {
	id = id.clone()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.keys) >= d.maxKeys {
		for other := range d.keys {
			delete(d.keys, other)
			break
		}
	}
	d.keys[id] = key
}
