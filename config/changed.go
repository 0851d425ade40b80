package config

import "reflect"

// Changed returns the flag names, without leading dashes, of the settings that differ.
func Changed(a, b Config) []string {
	var names []string
	before, after := a.settings(), b.settings()
	for i := range before {
		if !reflect.DeepEqual(before[i].value.Interface(), after[i].value.Interface()) {
			names = append(names, before[i].name)
		}
	}
	return names
}

// Adopt copies from another configuration the settings for which take returns true.
func (c *Config) Adopt(from Config, take func(name string) bool) {
	theirs := from.settings()
	for i, s := range c.settings() {
		if take(s.name) {
			s.value.Set(theirs[i].value)
		}
	}
}
