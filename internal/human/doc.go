// Package human parses values in the forms that people type into configuration files.
package human
