package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnexpandedPathIsRejectedWithItsLiteralForm(t *testing.T) {
	t.Parallel()
	for path, literal := range map[string]string{
		"~": "./~", "~/data": "./~/data", "~ann/data": "./~ann/data",
		"${HOME}/data": "././${HOME}/data", "./data-${STAGE}": "././data-${STAGE}", "~/${A}": "././~/${A}",
		"/var/${NAME}": "/./var/${NAME}", "$HOME/data": "././$HOME/data", "/var/$(POD)": "/./var/$(POD)",
		"data~": "", "/var/~/data": "", "a$b": "", "/mnt/c$/data": "", "-": "", "": "",
	} {
		err := checkPath(path, path)
		if literal == "" {
			if err != nil {
				t.Errorf("%q: %v", path, err)
			}
			continue
		}

		if !strings.Contains(fmt.Sprint(err), fmt.Sprintf("or %q if", literal)) {
			t.Errorf("%q: got %v, want the advice %q", path, err, literal)
		}
		if err := checkPath(literal, literal); err != nil || filepath.Clean(literal) != filepath.Clean(path) {
			t.Errorf("%q does not stand for %q: %v", literal, path, err)
		}
	}
}

func TestEveryPathSettingRejectsATilde(t *testing.T) {
	t.Parallel()
	checked := 0
	for _, s := range new(Config).settings() {
		if !matches(`^(config|definitions|audit-log|data-dir)$|-file$|tls-(cert|key|ca|client-ca)$`, s.name) {
			continue
		}

		checked++
		if _, _, err := parse(t, nil, []string{envName(s.name) + "=~/a"}, ""); !strings.Contains(fmt.Sprint(err), "does not expand") {
			t.Errorf("%s: got %v", s.name, err)
		}
	}
	if checked < 20 {
		t.Errorf("checked only %d settings", checked)
	}

	_, err := ParseKeysFile([]byte("keys: [{access_key_id: A, secret_file: ~/secret}]\n..."))
	if !strings.Contains(fmt.Sprint(err), "secret_file: sqsgate does not expand") {
		t.Errorf("secret_file: got %v", err)
	}
}
