package console

import (
	"testing"

	"sqsgate/gateway/operator"
)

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
