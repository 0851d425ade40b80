package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// check returns an error for each name that is neither released nor allowed, and for each invalid entry of
// allowed, which is the text of file.
func check(names, released []string, file, allowed string) error {
	var problems []error
	listed := map[string]bool{}
	for i, line := range strings.Split(allowed, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}

		name := words[0]
		reject := func(why string) { problems = append(problems, fmt.Errorf("%s:%d: %s %s", file, i+1, name, why)) }
		switch {
		case listed[name]:
			reject("is listed twice; remove the line")
		case slices.Contains(released, name):
			reject("is already released; remove the line")
		case !slices.Contains(names, name):
			reject("is not an exported name outside publisher, worker and codec; correct or remove the line")
		case len(words) == 1:
			reject("has no reason; write after the name why it must be exported")
		}
		listed[name] = true
	}

	for _, name := range names {
		if !listed[name] && !slices.Contains(released, name) {
			problems = append(problems, fmt.Errorf("new exported name: %s; keep it unexported or internal, or list it with a reason in %s", name, file))
		}
	}

	return errors.Join(problems...)
}
