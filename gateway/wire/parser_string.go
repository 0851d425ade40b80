package wire

import (
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"

	"sqsgate/gateway/query"
)

// shortEscapes maps the byte after a backslash to the byte that the escape stands for, or to 0.
//
//nolint:gochecknoglobals // never changed
var shortEscapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// quoted reads the string that starts at pos, and unescapes it in place.
func (p *parser) quoted() ([]byte, error) {
	p.pos++
	start := p.pos
	p.pos += plainJSON(p.buf[p.pos:])
	if p.next('"') {
		return p.buf[start : p.pos-1 : p.pos-1], nil
	}

	end := p.pos // end of the decoded bytes
	for {
		if p.pos-end >= wordBytes {
			p.pos, end = unescapeWords(p.buf, p.pos, end)
		}

		if p.pos >= len(p.buf) || p.buf[p.pos] < 0x20 {
			return nil, p.malformed()
		}
		if p.next('"') {
			return p.buf[start:end:end], nil
		}
		if p.buf[p.pos] == '\\' {
			n, err := p.escape(end)
			if err != nil {
				return nil, err
			}
			end += n
			continue
		}
		n := plainJSON(p.buf[p.pos:])
		end += copy(p.buf[end:], p.buf[p.pos:p.pos+n])
		p.pos += n
	}
}

// unescapeWords is the fast path of quoted. It decodes from pos, writes at the index end and returns both new
// positions. It stops at the closing quote, at a surrogate, at an error, and near the end of buf.
//
// It copies a whole word even if only a part of it is plain text. The write index must therefore be at least a word
// (8 bytes) below pos, or the copy would overwrite unread bytes.
func unescapeWords(buf []byte, pos, end int) (newPos, newEnd int) {
	const lookahead = 2 * wordBytes // covers an escape that begins in the first word

	for pos+lookahead <= len(buf) {
		ahead := (*[lookahead]byte)(buf[pos : pos+lookahead])
		w := binary.LittleEndian.Uint64(ahead[:])

		// \u escapes tend to come in runs, so check for one before searching the word.
		if uint16(w) == 'u'<<8|'\\' {
			r := hex4(ahead[2:])
			if r < 0 || utf16.IsSurrogate(r) {
				break
			}
			end += utf8.EncodeRune(buf[end:end+utf8.UTFMax], r)
			pos += len(`\u0000`)
			continue
		}

		binary.LittleEndian.PutUint64(buf[end:end+wordBytes], w)
		marks := markJSON(w)
		if marks == 0 {
			pos += wordBytes
			end += wordBytes
			continue
		}

		n := firstMarked(marks)
		pos += n
		end += n
		if ahead[n] != '\\' {
			break
		}

		if c := shortEscapes[ahead[n+1]]; c != 0 {
			buf[end] = c
			end++
			pos += 2
		} else if ahead[n+1] != 'u' {
			break
		}
	}
	return pos, end
}

// escape decodes the escape sequence at pos, writes the result at the index end and returns its length. The result is
// never longer than the sequence.
func (p *parser) escape(end int) (int, error) {
	if p.pos+1 >= len(p.buf) {
		return 0, p.malformed()
	}
	c := p.buf[p.pos+1]
	p.pos += 2

	if c == 'u' {
		return p.unicode(end)
	}
	if shortEscapes[c] == 0 {
		return 0, p.malformed()
	}
	p.buf[end] = shortEscapes[c]
	return 1, nil
}

func (p *parser) unicode(end int) (int, error) {
	r := hex4(p.buf[p.pos:])
	if r < 0 {
		return 0, p.malformed()
	}
	p.pos += 4
	if !utf16.IsSurrogate(r) {
		return utf8.EncodeRune(p.buf[end:p.pos], r), nil
	}
	if rest := p.buf[p.pos:]; len(rest) >= 6 && rest[0] == '\\' && rest[1] == 'u' {
		if low := hex4(rest[2:]); low >= 0 {
			if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
				p.pos += 6
				return utf8.EncodeRune(p.buf[end:p.pos], pair), nil
			}
		}
	}
	// A lone surrogate is not a character. Encode it as three bytes of invalid UTF-8, so that
	// validation rejects it instead of storing a replacement character.
	p.buf[end] = 0xe0 | byte(r>>12)
	p.buf[end+1] = 0x80 | byte(r>>6)&0x3f
	p.buf[end+2] = 0x80 | byte(r)&0x3f
	return 3, nil
}

// hex4 returns the value of the four hexadecimal digits that b begins with, or a negative number.
func hex4(b []byte) rune {
	if len(b) < 4 {
		return -1
	}
	return query.HexByte(b[0], b[1])<<8 | query.HexByte(b[2], b[3])
}
