package sigv4

import (
	"net/http"
	"time"
)

// verify runs both steps of a verification, as the gateway does.
func (v *Verifier) verify(r *http.Request, body []byte, now time.Time) (Identity, error) {
	claimed, err := v.Check(r, now)
	if err != nil {
		return Identity{}, err
	}
	return v.Prove(r, body, claimed)
}
