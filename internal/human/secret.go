package human

// maxKeyID is the length of an AWS access key ID. Generated secrets are longer.
const maxKeyID = 20

// Redacted returns just enough of a text that may be a secret to recognize it.
func Redacted(text string) string {
	return text[:min(4, len(text)/4)] + "..."
}

// KeyID returns a configured access key ID for an error or a warning. It redacts a long one, because the ID and the
// secret may have been swapped.
func KeyID(id string) string {
	if len(id) > maxKeyID {
		return Redacted(id)
	}
	return id
}
