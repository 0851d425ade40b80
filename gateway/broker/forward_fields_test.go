package broker

import (
	"encoding/hex"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/testing/testcheck"
)

// unsentFields are the fields of codec.Message that package forward does not encode, because no send has them.
var unsentFields = []string{
	"codec.Message.Deduplicated", "codec.Message.MessageID", "codec.Message.SentMillis", "codec.Message.DeadLetterSource",
	"codec.Message.ReceiveCount", "codec.Message.FirstReceivedMillis", "codec.Message.BodyEncoding",
}

// Most fields are omitted when they are empty. If no golden exchange sets such a field, its name on the wire can change
// unnoticed until a rolling upgrade.
func TestGoldenExchangesSetEachPeerField(t *testing.T) {
	t.Parallel()
	fields := fieldUse{}
	for _, message := range goldenMessages(t) {
		fields.note(reflect.ValueOf(message))
	}

	// These travel as JSON in forward.Outcome.Peeked.
	for _, e := range goldenExchanges() {
		fields.note(reflect.ValueOf(e.response.peeked))
		fields.note(reflect.ValueOf(e.response.report))
		fields.note(reflect.ValueOf(e.response.writes))
	}

	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !fields[name] && !slices.Contains(unsentFields, name) {
			t.Errorf("no golden exchange sets %s; add one to goldenExchanges", name)
		}
	}
}

// goldenMessages decodes all operations and responses in goldenFile.
func goldenMessages(t *testing.T) (messages []any) {
	t.Helper()
	file, err := os.ReadFile(goldenFile)
	testcheck.Must(t, err)

	for line := range strings.Lines(string(file)) {
		name, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		data, err := hex.DecodeString(text)
		testcheck.Must(t, err)

		var message interface{ UnmarshalMsg([]byte) ([]byte, error) } = new(forward.Outcome)
		if strings.HasPrefix(name, "operation ") {
			message = new(forward.Operation)
		}
		_, err = message.UnmarshalMsg(data)
		testcheck.Must(t, err)
		messages = append(messages, message)
	}
	return messages
}

// fieldUse records whether any value has set a field. Its keys have the form package.Type.Field.
type fieldUse map[string]bool

// note records the exported fields of all structs that v contains.
func (u fieldUse) note(v reflect.Value) {
	kind := v.Kind()
	if kind == reflect.Pointer {
		u.note(v.Elem())
	}
	if kind == reflect.Slice || kind == reflect.Map {
		for _, element := range v.Seq2() {
			u.note(element)
		}
	}
	if kind != reflect.Struct {
		return
	}

	for field, value := range v.Fields() {
		if !field.IsExported() || field.Tag.Get("json") == "-" {
			continue
		}
		name := v.Type().String() + "." + field.Name
		u[name] = u[name] || !value.IsZero()
		u.note(value)
	}
}
