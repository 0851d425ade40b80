package console

import (
	"strings"
	"testing"

	"sqsgate/gateway/operator"
)

func TestBodyIsReadableWithAndWithoutASearch(t *testing.T) {
	t.Parallel()
	const plain, notification = `{"k":"beta","t":"\u0417\\new"}`, notificationStart + `{\"k\":\"beta\",\"t\":\"\\u0417\\\\new\"}"}`
	for _, match := range []string{"", "beta", "З"} {
		for text, wantJSON := range map[string]string{plain: `"t": "З\\new"`, notification: `\"t\":\"З\\\\new\"`} {
			shown := showBody(&operator.Body{Text: text}, match)
			if shown.Preview != `{"k":"beta","t":"З\\new"}` || !strings.Contains(shown.Forms[0].Content, wantJSON) {
				t.Errorf("a search for %q shows %s as %s and %s", match, text, shown.Preview, shown.Forms[0].Content)
			}
		}
	}
}

func TestPreviewDecodesOnlyJSON(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`["\u0041"]`:           `["A"]`,
		`["\u0041", "trunc`:    `["A", "trunc`,
		`[ERROR] C:\u0041dmin`: `[ERROR] C:\u0041dmin`,
		`[1] C:\u0041dmin`:     `[1] C:\u0041dmin`,
	} {
		if got := showBody(&operator.Body{Text: text}, "").Preview; got != want {
			t.Errorf("%s is previewed as %s, want %s", text, got, want)
		}
	}
}

func TestMatchInABinaryBodyIsHighlighted(t *testing.T) {
	t.Parallel()
	body := &operator.Body{Binary: []byte(strings.Repeat("\xff", 500) + "order-7\x80")}
	for match, wantForm := range map[string]string{"": "Hex", "absent": "Hex", "order-7": "Text", "\x80": "Text"} {
		shown := showBody(body, match)
		marked := len(highlight(shown.Preview, shown.PreviewMatch)) > 1 && len(highlight(shown.Forms[0].Content, shown.Match)) > 1
		if shown.Forms[0].Name != wantForm || marked != (wantForm == "Text") {
			t.Errorf("a search for %q first shows %s, with the preview %q", match, shown.Forms[0].Name, shown.Preview)
		}
	}
}
