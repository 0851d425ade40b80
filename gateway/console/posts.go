package console

import (
	"crypto/sha256"
	"slices"
	"sync"
)

const (
	// postHeader holds a random ID for each request that forms.js posts.
	postHeader = "X-Post-Id"
	// busyHeader tells forms.js that the form was not read, so the response cannot replace the page.
	busyHeader = "X-Console-Busy"
	// keptPosts is how many IDs a gateway remembers.
	keptPosts = 1024
)

// recentPosts recognizes a form that arrives again. A browser silently repeats a request if its connection closes before
// the response, although the action may have run. The zero value is ready for use.
type recentPosts struct {
	mu   sync.Mutex
	ids  [keptPosts][sha256.Size]byte
	next int
}

// repeats records an ID, and reports whether it was already known. An empty ID repeats nothing.
func (p *recentPosts) repeats(id string) bool {
	if id == "" {
		return false
	}
	digest := sha256.Sum256([]byte(id))

	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.ids[:], digest) {
		return true
	}
	p.ids[p.next] = digest
	p.next = (p.next + 1) % keptPosts
	return false
}
