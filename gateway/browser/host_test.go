package browser

import (
	"net/http"
	"testing"
)

func TestLocalHost(t *testing.T) {
	for host, want := range map[string]bool{
		"":                       true,
		"127.0.0.1":              true,
		"127.0.0.1:9325":         true,
		"10.1.2.3:9325":          true,
		"[::1]:9325":             true,
		"[::1]":                  true,
		"::1":                    true,
		"[fe80::1%25lo]:1":       true,
		"localhost":              true,
		"LocalHost:9325":         true,
		"localhost.:9325":        true,
		"sqs.localhost:9325":     true,
		"evil.example":           false,
		"evil.example:9325":      false,
		"localhost.evil.example": false,
		"sqs":                    true,
		"sqs.test":               true,
		"host.docker.internal:1": true,
		"notlocalhost.example":   false,
		"test.example":           false,
		"127.0.0.1.evil.example": false,
		"127.1":                  false,
		"printer.local":          false,

		"host.testcontainers.internal:9324":        true,
		"sqsgate.shop.svc:9324":                    true,
		"sqsgate.shop.svc.cluster.local.":          true,
		"localhost.localstack.cloud:4566":          true,
		"sqs.us-east-1.localhost.localstack.cloud": true,
		"sqsgate.shop":                             false,
		"sqsgate.svc.example":                      false,
		"mycluster.local":                          false,
		"sandbox.localstack.cloud":                 false,
		"notlocalhost.localstack.cloud":            false,
	} {
		if got := LocalHost(host); got != want {
			t.Errorf("LocalHost(%q) = %v", host, got)
		}
	}
}

func TestCrossSite(t *testing.T) {
	for site, want := range map[string]bool{"": false, "none": false, "same-origin": false, "same-site": true, "cross-site": true} {
		r := &http.Request{Header: http.Header{}}
		if site != "" {
			r.Header.Set("Sec-Fetch-Site", site)
		}
		if got := CrossSite(r); got != want {
			t.Errorf("CrossSite with %q = %v", site, got)
		}
	}
}
