package config

import "strings"

// autoHost is the start of a --topic-listen address whose host depends on the other settings. The
// container image uses it.
const autoHost = "auto:"

// TopicAddress returns the listen address of the Topic API. The host auto stands for all
// interfaces, or for loopback with access keys and without a login. Topics.Anonymous alone therefore lets no other
// machine bypass the keys.
func (c Config) TopicAddress() string {
	port, auto := strings.CutPrefix(c.TopicListen, autoHost)
	switch {
	case !auto:
		return c.TopicListen
	case c.Auth.Mode == AuthSigV4 && c.Topics.User == "":
		return "127.0.0.1:" + port
	}
	return "0.0.0.0:" + port
}
