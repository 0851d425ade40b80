// Package human parses values in the forms that people type into configuration files, suggests
// names for mistyped ones, adds remedies to errors, and makes clients' text readable, searchable and safe to show.
package human
