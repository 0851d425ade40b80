package wire

import (
	"net/http"
	"strings"
	"unicode/utf8"

	"sqsgate/gateway/api"
	"sqsgate/gateway/query"
)

// Format is the encoding of a response. It implies the protocol.
type Format uint8

// The formats.
const (
	JSON      Format = iota // the JSON protocol
	XML                     // the Query protocol
	QueryJSON               // the Query protocol with Accept: application/json
)

// ContentType returns the Content-Type header of the format.
func (f Format) ContentType() string {
	switch f {
	case JSON:
		return "application/x-amz-json-1.0"
	case XML:
		return "text/xml"
	case QueryJSON:
	}
	return "application/json"
}

const (
	targetPrefix = "AmazonSQS."
	// maxMembers bounds the members of one list or map in both protocols.
	maxMembers = query.MaxMembers
)

// FormatOf detects the protocol of a request from its content type. If that is inconclusive, an
// X-Amz-Target header means JSON. The content type takes precedence because some Query clients
// send that header too.
func FormatOf(h http.Header) Format {
	kind := h.Get("Content-Type")
	form := strings.HasPrefix(kind, "application/x-www-form-urlencoded")
	if strings.HasPrefix(kind, "application/x-amz-json-") || (!form && h.Get("X-Amz-Target") != "") {
		return JSON
	}
	if strings.Contains(h.Get("Accept"), "application/json") {
		return QueryJSON
	}
	return XML
}

// Input is one request. It is decoded once, by the method of its action.
type Input struct {
	// Action is the action's name; "" when the request has none.
	Action string

	json bool
	body []byte
	form form
}

// NewJSON returns the Input of a JSON request. It takes ownership of body.
func NewJSON(h http.Header, body []byte) (*Input, error) {
	if !utf8.Valid(body) {
		return nil, serialization("The request is not valid UTF-8.")
	}
	action, _ := strings.CutPrefix(h.Get("X-Amz-Target"), targetPrefix)
	return &Input{Action: action, json: true, body: body}, nil
}

// NewQuery returns the Input of a Query request from its query string and, for a
// POST, its body. It takes ownership of body.
func NewQuery(rawQuery string, body []byte) (*Input, error) {
	var f form
	if err := f.Parse([]byte(rawQuery)); err != nil {
		return nil, err
	}
	if err := f.Parse(body); err != nil {
		return nil, err
	}
	return &Input{Action: f.Get("Action"), form: f}, nil
}

// Form returns the parameters of a Query request, for the other services on the SQS port.
func (in *Input) Form() *query.Form { return &in.form.Form }

// Forget drops the references to the request body after decoding. Action stays valid.
func (in *Input) Forget() {
	in.Action = strings.Clone(in.Action)
	in.body = nil
	in.form = form{}
}

func serialization(format string, args ...any) *api.Error {
	return api.Errorf(api.Serialization, format, args...)
}
