package admin

import (
	"bytes"
	"encoding/json"
	"io"

	"sqsgate/internal/human"
)

// WriteLines writes each entry as one line of JSON. It escapes the characters that a terminal would not
// display as they are.
func WriteLines[T any](w io.Writer, list []T) error {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	for i := range list {
		if err := encoder.Encode(&list[i]); err != nil {
			return err
		}
	}
	_, err := w.Write(human.JSON(out.Bytes()))
	return err
}
