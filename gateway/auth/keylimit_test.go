package auth

import (
	"errors"
	"testing"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/sigv4"
)

func throttled(err error) bool {
	known, ok := errors.AsType[*api.Error](err)
	return ok && known.Kind == api.RequestThrottled
}

// Bodies count against the limit while their requests are in flight.
func TestKeyBytes(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	u := &KeyUse{limits: KeyLimits{RequestBytes: 10}}
	if err := u.Admit(6, now); err != nil {
		t.Error(err)
	}
	if err := u.Admit(5, now); !throttled(err) {
		t.Errorf("five bytes beside six: %v", err)
	}
	if err := u.Admit(4, now); err != nil {
		t.Error(err)
	}
	u.Leave(6)
	if err := u.Admit(6, now); err != nil {
		t.Error(err)
	}
	var none *KeyUse
	none.Leave(1)
	if err := none.Admit(1<<40, now); err != nil {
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
