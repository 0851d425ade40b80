package console

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
)

const (
	// maxHexBytes bounds the bytes of a hex dump, which is five times their size.
	maxHexBytes = 64 << 10
	// maxIndentGrowth bounds how much longer indentation may make a body. Without a bound, the size
	// would grow with the square of the nesting depth.
	maxIndentGrowth = 8
	previewRunes    = 160
)

// shownBody holds the representations of a message body, such as text, JSON and hex. They have no
// control characters.
type shownBody struct {
	Preview string
	// PreviewMatch and Match are the search text to highlight, escaped in the same way as the preview and the full body.
	PreviewMatch, Match string
	MatchIsCut          bool       // the match lies beyond the part that is shown
	Forms               []bodyForm // the most readable first
}

type bodyForm struct {
	Name, Content string
	Bytes         int64 // how much of the body this representation shows
}

// showBody formats a message body as text, hex and, if possible, indented JSON. The search text to highlight may be empty.
func showBody(b *operator.Body, match string) shownBody {
	raw := b.Binary
	if raw == nil {
		raw = []byte(b.Text)
	}
	dumped := raw[:min(len(raw), maxHexBytes)]
	asHex := bodyForm{"Hex", hex.Dump(dumped), int64(len(dumped))}
	if b.Binary != nil {
		asText := bodyForm{"Text", human.Lines(string(dumped)), asHex.Bytes}
		if match != "" && strings.Contains(asText.Content, human.Lines(match)) { // Only text can be highlighted.
			shown := showBody(&operator.Body{Text: asText.Content}, human.Lines(match))
			shown.Forms = []bodyForm{asText, asHex}
			return shown
		}
		preview := fmt.Sprintf("% x", raw[:min(len(raw), previewRunes/3)])
		return shownBody{Preview: preview, Match: human.Lines(match), Forms: []bodyForm{asHex, asText}}
	}
	_, found := human.Find(raw, []byte(match))
	previewed := []byte(previewedText(b.Text, match))
	if readable := human.ReadableJSON(previewed); !found || bytes.Contains(readable, []byte(match)) {
		previewed = readable
	} else {
		previewed, _ = human.Find(previewed, []byte(match))
	}
	shown := shownBody{
		Preview:      human.Line(compact(fmt.Sprintf("%.*s", previewRunes, fromMatch(string(previewed), match)))),
		PreviewMatch: human.Line(compact(fmt.Sprintf("%.*s", previewRunes-contextBytes-1, match))),
		Match:        human.Lines(match),
		MatchIsCut:   b.Truncated && !found,
		Forms:        []bodyForm{{"Text", human.Lines(b.Text), int64(len(raw))}, asHex},
	}
	var indented bytes.Buffer
	if !b.Truncated && worthIndenting(raw) && json.Indent(&indented, raw, "", "  ") == nil {
		readable := string(human.ReadableJSON(indented.Bytes()))
		at := 0
		if !strings.Contains(readable, match) && strings.Contains(b.Text, match) { // Formatting has changed the match.
			at = 1
		}
		shown.Forms = slices.Insert(shown.Forms, at, bodyForm{"JSON", human.Lines(readable), int64(len(raw))})
	}
	return shown
}

// worthIndenting reports whether text looks like a JSON object or array that stays small if indented.
func worthIndenting(text []byte) bool {
	added := 0
	tokens := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for _, err := tokens.ReadToken(); err == nil; _, err = tokens.ReadToken() {
		added += 2 * tokens.StackDepth() // At most, each token begins a line.
	}
	return added > 0 && added <= maxIndentGrowth*len(text)
}
