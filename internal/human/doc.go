// Package human parses values in the forms that people type into configuration files, and makes
// clients' text safe to show to people.
package human
