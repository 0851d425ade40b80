// Package browser protects HTTP ports from requests that web pages send. Use CrossSite, Sent and
// LocalHost to detect such requests, and Origins to implement a CORS allowlist.
//
// A web page can send requests to every port that the browser's machine can reach, including
// loopback ports. If the page's owner points its domain at 127.0.0.1, the browser even treats such
// a port as part of the page's own site (DNS rebinding). Legitimate programs send no Origin header
// and use an IP address or a local name.
//
// The functions are pure.
package browser
