package config

import (
	"net"
	"net/netip"

	"sqsgate/internal/textfile"
)

// readOptionalSecret reads a secret from the file of a setting, ignoring a trailing newline.
func readOptionalSecret(key, file string) (Secret, error) {
	raw, err := textfile.Read(file, textfile.MaxSecretBytes)
	if err != nil {
		return "", &Error{Key: key, Value: file, Err: err}
	}
	return trimSecret(string(raw)), nil
}

// readSecret is like readOptionalSecret, but rejects an empty secret.
func readSecret(key, file string) (Secret, error) {
	secret, err := readOptionalSecret(key, file)
	if err == nil && secret == "" {
		return "", invalid(key, file, "the file is empty")
	}
	return secret, err
}

// AdminToken returns the token that the settings admin-token and admin-token-file define.
func AdminToken(token Secret, file string) (Secret, error) {
	switch {
	case file == "":
		return token, nil
	case token != "":
		return "", invalid("admin-token", "", "cannot be combined with --admin-token-file")
	}
	return readSecret("admin-token-file", file)
}

// validateAdminToken checks the token after its file has been read.
func (g Gateway) validateAdminToken() error {
	switch {
	case g.AdminToken == mask:
		return invalid("admin-token", "", "this is the mask that sqsgate check prints, not a token")
	case g.AdminToken != "" && !matches(`^[!-~]{16,1000}$`, string(g.AdminToken)):
		return invalid("admin-token", "", "want 16 to 1000 printable characters without spaces, also in --admin-token-file")
	case g.AdminToken == "" && g.AdminProfiles && !loopback(g.AdminListen):
		return invalid("admin-profiles", "", "needs --admin-token-file, because --admin-listen %s is not a loopback address", g.AdminListen)
	}
	return nil
}

// loopback reports whether a listen address is reachable only through the loopback interface.
func loopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}
