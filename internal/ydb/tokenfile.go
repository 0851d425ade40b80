package ydb

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/ydb-platform/ydb-go-sdk/v3/credentials"

	"sqsgate/internal/textfile"
)

// tokenFile is the path of a file that holds a token. Orchestrators replace such files while the
// process runs, so it is read at every refresh.
type tokenFile string

// openTokenFile checks the file. A pipe can be read only once, so its token is fixed.
func openTokenFile(path string) (credentials.Credentials, error) {
	token, err := tokenFile(path).Token(context.Background())
	if isStream(path) {
		return credentials.NewAccessTokenCredentials(token), err
	}
	return tokenFile(path), err
}

func isStream(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// Token implements the SDK's credentials. The caller adds the file name to any error.
func (f tokenFile) Token(context.Context) (string, error) {
	raw, err := textfile.Read(string(f), textfile.MaxSecretBytes)
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(string(raw))
	switch {
	case token == "":
		return "", errors.New("the file is empty")
	case token[0] == '{' || strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r > '~' }):
		// A key file given by mistake must not be sent to the cluster.
		return "", errors.New("want a token on one line, not a key or other data")
	}
	return token, nil
}
