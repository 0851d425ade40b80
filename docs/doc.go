// Package docs contains no code. Its tests check the Markdown files of the repository: links
// resolve, named files and symbols exist, and the text uses standard terms.
package docs
