// Package yamlalias bounds what the aliases of a YAML document expand to. The YAML library's own guard counts no bytes,
// and does not apply to code that follows aliases itself.
package yamlalias
