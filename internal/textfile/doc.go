// Package textfile reads the text files that users supply: settings, keys, tokens, secrets, certificates and imports.
// It honors a byte order mark, which Windows tools write, and guesses nothing.
package textfile
