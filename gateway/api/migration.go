package api

import (
	"bytes"
	"net/url"
	"slices"
	"strings"

	"sqsgate/codec"
)

// MigrationHeader is the request header with which sqsimport asks for what it needs to move a Topic API writer's
// messages. If it is not empty, a send may have MaxMigratedAttributes, and each received message has OmittedHeaders.
// CreateQueue may then also recreate a standard queue that has a receive-only name.
const MigrationHeader = "X-Sqsgate-Migration"

// MaxMigratedAttributes is the most regular attributes that package codec reads from a record.
const MaxMigratedAttributes = 100

// OmittedHeaders is the system attribute that names the headers which a receiver does not get. It is empty if there is
// none. Each name is escaped as in a URL's query, and is followed by a comma.
const OmittedHeaders = "OmittedHeaders"

// FormatOmittedHeaders returns the value of OmittedHeaders for a message that arrives with the given attributes.
func FormatOmittedHeaders(headers codec.Headers, received []codec.Attribute) string {
	values := make(map[string][]byte, len(received))
	for _, a := range received {
		values[a.Name] = a.Value
	}

	var names []string
	for _, header := range headers {
		if value, arrives := values[header.Key]; !arrives || !bytes.Equal(value, header.Value) {
			names = append(names, url.QueryEscape(header.Key)+",")
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), "")
}

// ParseOmittedHeaders returns the names in a value of OmittedHeaders.
func ParseOmittedHeaders(value string) (names []string) {
	for item := range strings.SplitAfterSeq(value, ",") {
		if escaped, complete := strings.CutSuffix(item, ","); complete {
			name, _ := url.QueryUnescape(escaped) // A gateway writes only valid escapes.
			names = append(names, name)
		}
	}
	return names
}
