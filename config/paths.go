package config

import (
	"fmt"
	"strings"
)

// No shell expands the values of a file or of a service's variables. A path with ~ or a variable would thus create a
// directory of that name, and the data would seem lost once the server starts in another directory.

// pathVariablePattern matches ${, $(NAME), and a path element that is $NAME.
const pathVariablePattern = `\$\{|\$\(\w+\)|(^|/)\$[A-Z_][A-Z0-9_]*(/|$)`

// A path with one of these beginnings may contain anything. They do not change the file that it names, and nobody
// writes them by accident.
const (
	literalRelative = "././"
	literalAbsolute = "/./"
)

// checkPath returns an error if a path expects to be expanded. The error quotes the path as shown.
func checkPath(path, shown string) error {
	var literal string
	switch {
	case strings.HasPrefix(path, literalRelative), strings.HasPrefix(path, literalAbsolute):
		return nil
	case strings.Contains(path, "$") && matches(pathVariablePattern, path):
		literal = literalRelative + strings.TrimPrefix(shown, "./")
		if rest, absolute := strings.CutPrefix(shown, "/"); absolute {
			literal = literalAbsolute + rest
		}
	case strings.HasPrefix(path, "~"):
		literal = "./" + shown
	default:
		return nil
	}
	return fmt.Errorf("sqsgate does not expand ~ or variables in %q: write the full path, or %q if a file or directory really has that name", shown, literal)
}
