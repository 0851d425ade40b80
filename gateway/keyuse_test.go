package gateway

import (
	"errors"
	"testing"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sigv4"
)

func throttled(err error) bool {
	var known *api.Error
	return errors.As(err, &known) && known.Kind == api.RequestThrottled
}

// Bodies count against the limit while their requests are in flight.
func TestKeyBytes(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	u := &keyUse{limits: KeyLimits{RequestBytes: 10}}
	if err := u.admit(6, now); err != nil {
		t.Error(err)
	}
	if err := u.admit(5, now); !throttled(err) {
		t.Errorf("five bytes beside six: %v", err)
	}
	if err := u.admit(4, now); err != nil {
		t.Error(err)
	}
	u.leave(6)
	if err := u.admit(6, now); err != nil {
		t.Error(err)
	}
	var none *keyUse
	none.leave(1)
	if err := none.admit(1<<40, now); err != nil {
		t.Errorf("a key without limits: %v", err)
	}
}

// A reload keeps the usage of keys whose limits are unchanged.
func TestKeyLimitsReloaded(t *testing.T) {
	t.Parallel()
	v, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "a", Secret: "s"}, {AccessKeyID: "b", Secret: "s"}}})
	if err != nil {
		t.Fatal(err)
	}
	before := newCallers(v, map[string]KeyLimits{"a": {RequestsPerSecond: 1}, "b": {RequestsPerSecond: 1}}, nil)
	after := newCallers(v, map[string]KeyLimits{"a": {RequestsPerSecond: 1}, "b": {RequestsPerSecond: 2}}, before)
	if after.use["a"] != before.use["a"] || after.use["b"] == before.use["b"] || after.use["b"].limits.RequestsPerSecond != 2 {
		t.Error("want the use of a, and a new one of b")
	}
	if newCallers(nil, nil, after) != nil {
		t.Error("callers without a verifier")
	}
}

// The released body of a waiting long poll does not count against the key either.
func TestKeyBytesOfLongPolls(t *testing.T) {
	t.Parallel()
	s := newTestServer(nil)
	c := &call{use: &keyUse{limits: KeyLimits{RequestBytes: 100}}, body: make([]byte, 60), event: new(event)}
	if err := c.use.admit(60, time.Unix(1000, 0)); err != nil {
		t.Fatal(err)
	}
	s.freeBody(c, &api.ReceiveMessageRequest{})
	if n := c.use.bytes.Load(); n != 0 {
		t.Errorf("%d bytes are counted", n)
	}
}
