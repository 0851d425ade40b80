package config

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"regexp"
	"strings"
)

// referencePattern matches a reference to a variable anywhere in a path or a name: ${NAME}, $(NAME), $NAME or a leading %NAME%.
const referencePattern = `\$\{[^}]*\}|\$\([^)]*\)|\$[A-Za-z_]\w*|^%[A-Za-z_]\w+%`

// unexpanded describes the part of a path or a name that awaits a shell's expansion, or returns "".
func unexpanded(value string) string {
	if strings.HasPrefix(value, "~") {
		return "begins with ~, but sqsgate does not expand it to a home directory"
	}
	if !strings.ContainsAny(value, "$%") {
		return ""
	}
	if reference := regexp.MustCompile(referencePattern).FindString(value); reference != "" {
		return fmt.Sprintf("contains %q, but sqsgate does not expand variables", reference)
	}
	return ""
}

// unexpandedSettings warns of the settings that await a shell's expansion. Secrets have their own type and warning.
func (c Config) unexpandedSettings() (all []Warning) {
	for _, s := range c.settings() {
		isPattern := s.name == "metrics-queues"
		if s.value.Type() != reflect.TypeFor[string]() || isPattern {
			continue
		}
		if mistake := unexpanded(s.value.String()); mistake != "" {
			all = append(all, Warning{Key: s.name, Text: mistake + ": it is used as written"})
		}
	}
	return all
}

// unexpandedFields describes the fields of a key that await a shell's expansion. label names the key.
func (k *Key) unexpandedFields(label string) (all []string) {
	for _, field := range []struct{ name, value string }{
		{"access_key_id", k.AccessKeyID}, {"principal", k.Principal}, {"secret_file", k.SecretFile},
	} {
		if mistake := unexpanded(field.value); mistake != "" {
			all = append(all, fmt.Sprintf("%s: its %s %s: it is used as written", label, field.name, mistake))
		}
	}
	return all
}

// explainUnexpanded adds the likely cause to the error about a missing file whose path awaits a shell's expansion.
func explainUnexpanded(err error, path string) error {
	if mistake := unexpanded(path); mistake != "" && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; the path %s", err, mistake)
	}
	return err
}
