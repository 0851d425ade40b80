package config

import (
	"strings"
	"testing"
)

func TestMisplacedSecretStaysOutOfErrors(t *testing.T) {
	secrets := []string{
		"made/Up/secret/of/forty/characters/01234",
		"/madeUp+secret+of+forty+characters+01234",
		"MADEUPSECRETOFFORTYCHARACTERS234567ABCDE",
		"madeUp/secret_of-forty-characters_012345",
		"made-up_secret-of_forty-characters_01234",
	}
	for keys, names := range map[string]string{
		`{access_key_id: HUSH, secret: AKIASHOP, actions: [Sing]}`:           "key 1",
		`{access_key_id: HUSH, secret_env: NOT_SET_ANYWHERE}`:                "key 1",
		`{access_key_id: HUSH, secret: a}, {access_key_id: HUSH, secret: b}`: "access",
		`{access_key_id: "A HUSH", secret: a}`:                               "access_key_id of key 1",
		`{access_key_id: A, secret_env: HUSH}`:                               "secret_env is not set",
		`{access_key_id: A, secret_file: HUSH}`:                              "no such file",
		`{access_key_id: A, secret: a, principal: "shop HUSH"}`:              "principal",
		`{access_key_id: A, secret: a, actions: [HUSH]}`:                     "is unknown",
		`{access_key_id: A, secret: a, actions: ["HUSH,"]}`:                  "is unknown",
		`{access_key_id: A, secret: a, limits: {queues: HUSH}}`:              "queues",
		`{access_key_id: A, secret: a, limits: {request_bytes: HUSH}}`:       "request_bytes",
		`{access_key_id: A, HUSH}`:                                           "unknown key",
	} {
		for _, secret := range secrets {
			list := "keys: [" + strings.ReplaceAll(keys, "HUSH", secret) + "]"
			for _, err := range []error{keysFileError(list), inlineKeysError(t, list)} {
				if err == nil || strings.Contains(err.Error(), secret[4:12]) || !strings.Contains(err.Error(), names) {
					t.Errorf("%s: got %v, want an error with %q and without the secret", list, err, names)
				}
			}
		}
	}
}

func TestMissingSecretFileIsNamed(t *testing.T) {
	for _, path := range []string{"/missing/secrets/sqsgate/worker1", "/Missing/secrets/sqsgate/worker", "billing.secret"} {
		err := keysFileError("keys: [{access_key_id: A, secret_file: " + path + "}]")
		if err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v, want an error that names %s", err, path)
		}
	}
}

func TestWarningsTellKeysApartAndHideSecrets(t *testing.T) {
	keys := Keys{
		{AccessKeyID: "production-billing-worker", Queues: []string{"production-billing-2026-*-eu"}},
		{AccessKeyID: "production-shipping-worker", Topics: []string{"made/Up/secret/of/forty/characters/01234"}},
	}

	got := strings.Join(keys.Warnings(), "\n")
	for _, want := range []string{
		`(key 1 of the list) has the prefix "production-billing-2026-*-eu"`,
		`(key 2 of the list) has the prefix "made..."`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want a warning with %s", got, want)
		}
	}
}

func keysFileError(list string) error {
	file, err := ParseKeysFile([]byte(list + "\n...\n"))
	if err == nil {
		_, err = file.Resolved()
	}
	return err
}

func inlineKeysError(t *testing.T, list string) error {
	t.Helper()
	c, _, err := parse(t, []string{"--config", "{file}"}, nil, "auth: {mode: sigv4, "+list+"}")
	if err == nil {
		_, err = c.Resolved()
	}
	return err
}
