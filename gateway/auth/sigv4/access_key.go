package sigv4

import "net/http"

// AccessKeyID returns the access key ID that a request names, without verifying the signature. It
// returns "" if the request has no well-formed signature.
func AccessKeyID(r *http.Request) string {
	c, err := readClaim(r)
	if err != nil {
		return ""
	}
	return c.accessKeyID
}
