package sqs

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"sync"
	"sync/atomic"
	"time"
)

// errNoCredentials means that the environment has no keys to sign with.
var errNoCredentials = errors.New("signing needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

const (
	timeFormat = "20060102T150405Z"
	dateFormat = "20060102"
	algorithm  = "AWS4-HMAC-SHA256"
)

// NewSigner returns a Signature Version 4 signer that uses the credentials in the environment. The
// SDK's signer costs more than all other work for a request. This one is faster because only the time,
// target and body vary.
func NewSigner(getenv func(string) string) (Signer, error) { return newSigner(getenv, time.Now) }

func newSigner(getenv func(string) string, now func() time.Time) (Signer, error) {
	s := &signer{access: getenv("AWS_ACCESS_KEY_ID"), secret: getenv("AWS_SECRET_ACCESS_KEY"), token: getenv("AWS_SESSION_TOKEN"), region: getenv("AWS_REGION")}
	if s.access == "" || s.secret == "" {
		return nil, errNoCredentials
	}
	s.region = cmp.Or(s.region, "us-east-1")
	return func(head []byte, host, target string, payload []byte) ([]byte, error) {
		return s.sign(head, host, target, payload, now().UTC()), nil
	}, nil
}

// signer is safe for concurrent use.
type signer struct {
	access, secret, token, region string

	day atomic.Pointer[signingDay]
}

// signingDay is what a day's signatures have in common.
type signingDay struct {
	date  string
	scope string
	pool  sync.Pool // of *scratch
}

// scratch holds the reusable state for computing one signature.
type scratch struct {
	body hash.Hash
	mac  hash.Hash // with the key of the day
	text []byte
	sum  []byte
}

func (s *signer) today(now time.Time) *signingDay {
	date := now.Format(dateFormat)
	if day := s.day.Load(); day != nil && day.date == date {
		return day
	}
	key := []byte("AWS4" + s.secret)
	for _, part := range []string{date, s.region, "sqs", "aws4_request"} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	day := &signingDay{date: date, scope: date + "/" + s.region + "/sqs/aws4_request"}
	day.pool.New = func() any { return &scratch{body: sha256.New(), mac: hmac.New(sha256.New, key)} }
	s.day.Store(day)
	return day
}

func (s *signer) sign(head []byte, host, target string, payload []byte, now time.Time) []byte {
	day := s.today(now)
	d, ok := day.pool.Get().(*scratch)
	if !ok {
		panic("unexpected type in the signer's buffer pool")
	}
	defer day.pool.Put(d)

	stamp := now.AppendFormat(make([]byte, 0, len(timeFormat)), timeFormat)
	names := "content-type;host;x-amz-date;x-amz-target"
	t := append(d.text[:0], "POST\n/\n\ncontent-type:"+contentType+"\nhost:"...)
	t = append(append(t, host...), "\nx-amz-date:"...)
	t = append(t, stamp...)
	if s.token != "" {
		names = "content-type;host;x-amz-date;x-amz-security-token;x-amz-target"
		t = append(append(t, "\nx-amz-security-token:"...), s.token...)
	}
	t = append(append(t, "\nx-amz-target:"...), target...)
	t = append(append(append(t, "\n\n"...), names...), '\n')
	t = d.digest(t, payload)

	request := len(t) // The string to sign follows the canonical request.
	t = append(t, algorithm+"\n"...)
	t = append(append(t, stamp...), '\n')
	t = append(append(t, day.scope...), '\n')
	t = d.digest(t, t[:request])
	d.mac.Reset()
	d.mac.Write(t[request:])
	d.sum = d.mac.Sum(d.sum[:0])
	d.text = t

	head = append(append(head, "X-Amz-Date: "...), stamp...)
	if s.token != "" {
		head = append(append(head, "\r\nX-Amz-Security-Token: "...), s.token...)
	}
	head = append(append(head, "\r\nAuthorization: "+algorithm+" Credential="...), s.access...)
	head = append(append(append(head, '/'), day.scope...), ", SignedHeaders="...)
	head = append(append(head, names...), ", Signature="...)
	return append(hex.AppendEncode(head, d.sum), "\r\n"...)
}

// digest appends the hash of data.
func (d *scratch) digest(to, data []byte) []byte {
	d.body.Reset()
	d.body.Write(data)
	d.sum = d.body.Sum(d.sum[:0])
	return hex.AppendEncode(to, d.sum)
}
