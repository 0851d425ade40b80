package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"sqsgate/internal/testing/testcheck"
)

// leftOpen returns the result of RejectLeftOpen for a command whose settings are the given struct.
func leftOpen(t *testing.T, command any, auth *Auth, args, env []string) error {
	t.Helper()
	r := NewResolver(env)
	parser, err := kong.New(command, append(Forms(), kong.Resolvers(r))...)
	testcheck.Must(t, err)
	ctx, err := parser.Parse(args)
	testcheck.Must(t, err)
	return r.RejectLeftOpen(ctx, *auth)
}

func TestOnlyNearMissesOfProtectiveSettingsStopTheStart(t *testing.T) {
	t.Parallel()
	for stops, names := range map[bool]string{
		true: `CONFIG_FILE CONFIGFILE CONF AUTH AUTHMODE AUTH_ENABLED auth_mode KEYS_FILE SQS_TLS_CLIENTCA SQS_TLS_CA TLS TLS_CLIENT_CA CLIENT_CA
			ADMIN_TOKN ADMIN_TOKEN_PATH ADMIN_TLS_CRT PEER_SECRETS PEER_TLS_CA_FILE TOPICD_USERNAME TOPICD_PASSWD READ_ONLY CONSOLE_READONLY AUDIT_LOG_FILE
			ADMIN_AUTH_TOKEN ADMIN_PASSWORD SQS_CLIENT_CA ADMIN_CLIENT_CA SQS_SSL_CERT AUTHENTICATION_MODE AUDIT_FILE KEY_FILE
			config CONFG CONFIG_PATH KEYS PEER_PASSWORD TOPIC_PASSWORD CONSOLE_DISABLED`,
		false: `LOGLEVEL AUTHOR PORT USER MODE KEY YDB_URL YDB_TLS YDB_TOKN LISTN DATADIR CONSUMERS TOPICD_PROFIL
			CONFIG_HASH CONFIG_CHECKSUM CONFIGMAP_NAME CONFIG_ID CONFIGURED AUDIT_QUEUE_URL ADMIN_URL CONSOLE_URL SECRET_KEY YDB_AUTH QUEUE_AUTH_EVENTS
			SERVICE_HOST CONFIG_SERVICE_HOST AUTH_SERVICE_PORT_HTTP TLS_PORT_443_TCP_ADDR`,
	} {
		for name := range strings.FieldsSeq(names) {
			var c Config
			err := leftOpen(t, &c, &c.Auth, nil, []string{"SQSGATE_" + name + "=hush"})
			if text := fmt.Sprint(err); strings.Contains(text, "SQSGATE_"+name) != stops || strings.Contains(text, "hush") {
				t.Errorf("SQSGATE_%s: got %v, want an error: %t", name, err, stops)
			}
		}
	}
}

func TestNearMissStopsTheStartOnlyIfItsProtectionIsWantedAndMissing(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "sqsgate.yaml")
	testcheck.Must(t, os.WriteFile(file, []byte("region: eu-west-1"), 0o600))
	for _, c := range []struct {
		variable string
		args     []string
		stops    bool
	}{
		{"USE_SSL=false", nil, false},
		{"AUTH_ENABLED=0", nil, false},
		{"TLS=Off", nil, false},
		{"USE_SSL=true", nil, true},
		{"AUTH_DISABLED=false", nil, true},
		{"TLS_INSECURE=no", nil, true},
		{"CONSOLE_ENABLED=false", nil, true},
		{"CONFIG_FILE=other.yaml", nil, true},
		{"CONFIG_FILE=other.yaml", []string{"--config", file}, false},
		{"USE_SSL=true", []string{"--config", file}, true},
	} {
		var command Config
		if err := leftOpen(t, &command, &command.Auth, c.args, []string{"SQSGATE_" + c.variable}); (err != nil) != c.stops {
			t.Errorf("%s with %v: got %v, want an error: %t", c.variable, c.args, err, c.stops)
		}
	}
}

func TestKeyFileOfAClientStopsTheStartOnlyWithoutItsCertificate(t *testing.T) {
	t.Parallel()
	for env, stops := range map[string]bool{"SQSGATE_KEY_FILE=k": true, "SQSGATE_KEY_FILE=k SQSGATE_CERT_FILE=c": false} {
		var command struct {
			Config
			CertFile, KeyFile string
		}
		if err := leftOpen(t, &command, &command.Auth, nil, strings.Fields(env)); (err != nil) != stops {
			t.Errorf("%s: got %v, want an error: %t", env, err, stops)
		}
	}
}

// A topic server may share the variables of its gateways, which include the secrets of their access keys.
func TestTopicServerIgnoresTheNearMissesOfGateways(t *testing.T) {
	t.Parallel()
	var command struct {
		Process
		Topicd
	}
	testcheck.Must(t, leftOpen(t, &command, new(Auth), nil, []string{"SQSGATE_AUTH_SHOP=hush", "SQSGATE_ADMIN_TOKN=hush"}))
}

func TestOnlyAFlagOrAVariableTurnsKeysOff(t *testing.T) {
	t.Parallel()
	const inline = "auth: {mode: none, keys: [{access_key_id: A, secret: hush}]}"
	for _, c := range []struct {
		file, flag, variable string
		rejected             bool
	}{
		{file: "auth: {mode: none}"},
		{file: inline, rejected: true},
		{file: "auth: {mode: NONE, keys_file: keys.yaml}", rejected: true},
		{file: "auth: {mode: none}", flag: "--auth-keys-file=keys.yaml", rejected: true},
		{file: "auth: {mode: none}", variable: "SQSGATE_AUTH_KEYS_FILE=keys.yaml", rejected: true},
		{file: inline, flag: "--auth-mode=none"},
		{file: inline, flag: "--auth-mode=sigv4"},
		{file: inline, variable: "SQSGATE_AUTH_MODE=none"},
	} {
		path := filepath.Join(t.TempDir(), "sqsgate.yaml")
		testcheck.Must(t, os.WriteFile(path, []byte(c.file), 0o600))

		var parsed Config
		err := leftOpen(t, &parsed, &parsed.Auth, append(strings.Fields(c.flag), "--config", path), strings.Fields(c.variable))
		if (err != nil) != c.rejected {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestSavedFileIsToldItsPinnedDefaults(t *testing.T) {
	t.Parallel()
	const saved = `keep_existing_topics: false
send_results_by_entry: false
receive:
  metadata_attributes: true
auth:
  mode: sigv4
  policies: "off"
in_memory_bytes: 1GiB
`
	_, err := parseFile([]byte(saved))
	text := fmt.Sprint(err)
	for _, want := range []string{`line 2: unknown key "send_results_by_entry"`, "line 1 (keep_existing_topics: false)", "line 7 (auth.policies: off)", "line 8 (in_memory_bytes"} {
		if !strings.Contains(text, want) {
			t.Errorf("the error lacks %q: %s", want, text)
		}
	}
	if strings.Contains(text, "line 4") || strings.Contains(text, "line 6") {
		t.Errorf("the error names a safe value: %s", text)
	}
}

func TestPrintedDefaultsAreCommentsThatCanBeEnabled(t *testing.T) {
	t.Parallel()
	given, _, err := parse(t, []string{"--keep-existing-topics=false", "--fifo-throttle-wait=1s", "--queue-idle=10m", "--stop-delay=1s"}, nil, "")
	testcheck.Must(t, err)
	resolved, err := given.Resolved()
	testcheck.Must(t, err)
	var out strings.Builder
	testcheck.Must(t, resolved.WriteYAML(&out, given))

	set, comments, _ := strings.Cut(out.String(), "# The other settings have their defaults:\n")
	if want := "stop_delay: 1s\nkeep_existing_topics: false\nfifo:\n  throttle_wait: 1s\n"; set != want {
		t.Errorf("the file sets %q, want %q", set, want)
	}
	if values, err := parseFile([]byte(comments)); err != nil || len(values) > 0 {
		t.Errorf("the defaults set %v, with the error %v", values, err)
	}

	enabled, _, err := parse(t, []string{"--config={file}"}, nil, set+strings.ReplaceAll(comments, "# ", ""))
	testcheck.Must(t, err)
	if enabled.Consumer != resolved.Consumer || enabled.Auth.Mode != AuthNone || enabled.FIFO != resolved.FIFO {
		t.Errorf("without the comment marks, the file gives %+v", enabled)
	}
}
