package notification

import "bytes"

// Text returns the text of a decoded message, decompressed if necessary. It returns false if the body has no valid text.
func (p *Publication) Text() ([]byte, bool) {
	c := p.decoded
	text, _ := c.text(nil)
	stillEncoded := c.BodyEncoding != "" && bytes.Equal(text, c.Body)
	return text, !stillEncoded
}
