package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Options configures a Verifier. Keys is required unless AllowNoKeys is set.
type Options struct {
	Keys []Key
	// AllowNoKeys accepts an empty list of keys. Such a Verifier rejects every request.
	AllowNoKeys bool
	// Region is the region that requests must be signed for. By default any region is accepted,
	// because clients of a self-hosted server sign for whichever region they are configured with.
	Region string
	// OtherServices are the services besides sqs that a request may be signed for. The caller must
	// check Claimed.Service against the action.
	OtherServices []string
	// MaxSkew is the allowed clock skew in either direction, and therefore also the window in
	// which a captured request can be replayed; default 15 min.
	MaxSkew time.Duration
	// CachedKeys bounds the derived keys that are kept, one for each access key,
	// day and region in use; default 4096.
	CachedKeys int
}

func (o Options) withDefaults() Options {
	o.MaxSkew = cmp.Or(o.MaxSkew, 15*time.Minute)
	o.CachedKeys = cmp.Or(o.CachedKeys, 4096)
	return o
}

func (o Options) validate() error {
	if len(o.Keys) == 0 && !o.AllowNoKeys {
		return errors.New("sigv4: no keys are configured")
	}
	if o.MaxSkew < 0 || o.CachedKeys < 0 {
		return fmt.Errorf("sigv4: skew %s or cache of %d keys is out of range", o.MaxSkew, o.CachedKeys)
	}
	return nil
}

// Verifier verifies signatures. It is safe for concurrent use.
type Verifier struct {
	opts       Options
	service    string
	keys       keyring
	principals map[string]bool // of the keys
	derived    *derived
	memory     sync.Pool // of *scratch
}

// New returns a Verifier for the service "sqs".
func New(opts Options) (*Verifier, error) {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, err
	}
	keys, err := newKeyring(opts.Keys)
	if err != nil {
		return nil, err
	}
	opts.Keys = nil // the keyring holds the keys
	v := &Verifier{opts: opts, service: "sqs", keys: keys, principals: keys.principals(), derived: newDerived(opts.CachedKeys)}
	v.memory.New = func() any { return new(scratch) }
	return v, nil
}

// Claimed is a signature that has passed the checks that need no body. It is not authentic until
// Prove has verified it.
type Claimed struct {
	claim *claim
	key   *Key
}

// Service returns the service that the request is signed for, or "" for the zero Claimed.
func (c Claimed) Service() string {
	if c.claim == nil {
		return ""
	}
	return c.claim.service
}

// Region returns the region that a request says it is signed for, without verifying the signature.
// It returns "" if the request has no well-formed signature.
func Region(r *http.Request) string {
	c, err := readClaim(r)
	if err != nil {
		return ""
	}
	return c.region
}

// Check performs the steps of Verify that need no body: it checks the format, scope, access key ID
// and time. A caller can thus reject a request without reading its body.
func (v *Verifier) Check(r *http.Request, now time.Time) (Claimed, error) {
	c, err := readClaim(r)
	if err != nil {
		return Claimed{}, err
	}
	if err := v.checkScope(c); err != nil {
		return Claimed{}, err
	}
	key := v.keys[c.accessKeyID]
	if key == nil {
		return Claimed{}, reject(UnknownKey, "The security token included in the request is invalid.")
	}
	if err := c.checkTime(now.UTC(), v.opts.MaxSkew); err != nil {
		return Claimed{}, err
	}
	return Claimed{c, key}, nil
}

// Prove completes the verification that Check started.
func (v *Verifier) Prove(r *http.Request, body []byte, claimed Claimed) (Identity, error) {
	c := claimed.claim
	key := claimed.key
	sum := sha256.Sum256(body)
	if err := checkDigest(r.Header[headerDigest], &sum); err != nil {
		return Identity{}, err
	}
	if err := v.checkSignature(r, c, key, &sum); err != nil {
		return Identity{}, err
	}
	return Identity{AccessKeyID: key.AccessKeyID, Principal: key.Principal, key: key}, nil
}

func (v *Verifier) checkScope(c *claim) error {
	switch {
	case c.service != v.service && !slices.Contains(v.opts.OtherServices, c.service):
		return reject(BadScope, "Credential should be scoped to correct service: '%s'.", v.service)
	case v.opts.Region != "" && c.region != v.opts.Region:
		return reject(BadScope, "Credential should be scoped to a valid region, not '%s'.", clip(c.region, maxEcho))
	case c.region == "" || len(c.region) > maxRegion:
		return reject(BadScope, "Credential should be scoped to a valid region.")
	case c.date != c.timestamp[:len(dateFormat)]:
		return reject(BadScope, "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: '%s' != '%s', from '%s'.",
			clip(c.date, maxEcho), c.timestamp[:len(dateFormat)], c.timestamp)
	}
	return nil
}

// checkTime checks the request's age against the skew, or against its expiry if it is presigned.
// A presigned request may arrive early by up to the skew, but never after its expiry.
func (c *claim) checkTime(now time.Time, skew time.Duration) error {
	lifetime := skew
	if c.presigned {
		lifetime = c.expires
	}
	switch age := now.Sub(c.time); {
	case age > lifetime:
		return reject(Expired, "Signature expired: %s is now earlier than %s (%s - %s.)",
			c.timestamp, now.Add(-lifetime).Format(timeFormat), now.Format(timeFormat), span(lifetime))
	case age < -skew:
		return reject(NotYetValid, "Signature not yet current: %s is still later than %s (%s + %s.)",
			c.timestamp, now.Add(skew).Format(timeFormat), now.Format(timeFormat), span(skew))
	}
	return nil
}

func span(d time.Duration) string {
	if d%time.Minute == 0 {
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", d/time.Second)
}

// checkDigest compares the optional x-amz-content-sha256 header with the digest of the body.
// Values that are not digests, such as UNSIGNED-PAYLOAD, are rejected.
func checkDigest(header []string, sum *digest) error {
	if len(header) == 0 {
		return nil
	}
	var text [2 * sha256.Size]byte
	hex.Encode(text[:], sum[:])
	if len(header) > 1 || header[0] != string(text[:]) {
		return reject(BadPayload, "The provided 'x-amz-content-sha256' header does not match what was computed. Payloads that are unsigned or signed in parts are not supported.")
	}
	return nil
}

// checkSignature verifies the signature. Clients differ in whether they remove empty and dot
// segments from the path before signing, so both forms are accepted.
func (v *Verifier) checkSignature(r *http.Request, c *claim, key *Key, sum *digest) error {
	id := derivedID{c.accessKeyID, c.date, c.region, c.service}
	secret, cached := v.derived.get(id)
	if !cached {
		secret = derive(key.Secret, c.date, c.region, c.service)
	}
	s := v.borrow()
	defer v.recycle(s)
	path := rawPath(r)
	normal := normalPath(path)
	s.use(id, &secret)
	right, err := s.matches(r, c, normal, sum)
	if err == nil && !right && path != normal {
		right, err = s.matches(r, c, path, sum)
	}
	if err != nil {
		return err
	}
	if !right {
		return &Error{
			Reason: Mismatch,
			Message: "The request signature we calculated does not match the signature you provided. " +
				"Check your AWS Secret Access Key and signing method. Consult the service documentation for details.",
			CanonicalRequest: clip(string(s.request), maxCanonical),
			StringToSign:     clip(string(s.text), maxCanonical),
		}
	}
	if !cached {
		v.derived.put(id, secret)
	}
	return nil
}

// maxCanonical bounds Error.CanonicalRequest and Error.StringToSign, in bytes.
const maxCanonical = 16 << 10

// matches builds the canonical strings for a path and compares the signature in constant time.
func (s *scratch) matches(r *http.Request, c *claim, path string, sum *digest) (bool, error) {
	if err := s.build(r, c, path, sum); err != nil {
		return false, err
	}
	s.mac.Reset()
	s.mac.Write(s.text)
	s.want = s.mac.Sum(s.want[:0])
	s.text = hex.AppendEncode(s.text, s.want)
	text := s.text[len(s.text)-signatureSize:]
	s.text = s.text[:len(s.text)-signatureSize]
	return hmac.Equal(text, []byte(c.signature)), nil
}

func (v *Verifier) borrow() *scratch {
	s, ok := v.memory.Get().(*scratch)
	if !ok {
		s = new(scratch)
	}
	return s
}

func (v *Verifier) recycle(s *scratch) {
	if cap(s.request) <= 64<<10 { // do not pool the large buffer of a rare presigned batch
		v.memory.Put(s)
	}
}
