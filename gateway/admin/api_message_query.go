package admin

import (
	"cmp"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
)

// queryParameters returns the parameters of a MessageQuery, followed by the given additional names.
func queryParameters(others ...string) []string {
	return append([]string{
		"state", "group", "partition", "offset", "contains", "filter", "attribute", "id", "since", "until",
		"newest", "limit", "body_limit", "page_token",
	}, others...)
}

// ParseMessageQuery parses the parameters of a query, and ignores empty and unknown ones. Relative times count back
// from the given time, which also supplies the default time zone. "until" includes the whole second, minute or day that
// it names. The errors wrap ErrInvalidQuery.
func ParseMessageQuery(values url.Values, now time.Time) (MessageQuery, error) {
	p := parser{values: values}
	q := MessageQuery{
		State: values.Get("state"), Group: values.Get("group"), PageToken: values.Get("page_token"), Newest: p.bool("newest"),
		Offset: p.integer("offset", 0, math.MaxInt64),
		Limit:  int(p.integer("limit", 1, operator.MaxMessageLimit)), BodyLimit: int(p.integer("body_limit", 1, operator.MaxBodyLimit)),
		Selection: Selection{
			Contains: values.Get("contains"), Filter: values.Get("filter"),
			ID: cmp.Or(strings.TrimSpace(values.Get("id")), values.Get("id")), // A blank ID must not select every message.
		},
	}
	q.Since, _ = p.period("since", now)
	_, q.Until = p.period("until", now)
	if values.Get("partition") != "" {
		q.Partition = new(p.integer("partition", 0, math.MaxInt32))
	}
	attributes := url.Values{}
	for _, pair := range values["attribute"] {
		if name, value, found := strings.Cut(pair, "="); found && name != "" {
			attributes.Add(name, value)
		} else if pair != "" {
			p.err = badRequest("attribute is %s and must have the form NAME=VALUE", quoted(pair))
		}
	}
	q.Attributes = attributes.Encode()
	if p.err == nil && q.Until != 0 && q.Since > q.Until {
		p.err = badRequest("since (%s) is later than until (%s)", formatTime(q.Since), formatTime(q.Until))
	}
	return q, p.err
}

// Values returns the parameters of the query, with absolute times.
func (q *MessageQuery) Values() url.Values {
	values := url.Values{}
	for name, value := range map[string]string{
		"state": q.State, "group": q.Group, "contains": q.Contains, "filter": q.Filter, "id": q.ID, "page_token": q.PageToken,
		"since": formatTime(q.Since), "until": formatUntil(q.Until),
	} {
		if value != "" {
			values.Set(name, value)
		}
	}
	for name, n := range map[string]int64{"offset": q.Offset, "limit": int64(q.Limit), "body_limit": int64(q.BodyLimit)} {
		if n != 0 {
			values.Set(name, strconv.FormatInt(n, 10))
		}
	}
	if q.Partition != nil {
		values.Set("partition", strconv.FormatInt(*q.Partition, 10))
	}
	if q.Newest {
		values.Set("newest", "true")
	}
	if q.Ranked {
		values.Set("ranked", "true")
	}
	for pair := range strings.SplitSeq(q.Attributes, "&") {
		pair, _ = url.QueryUnescape(pair)
		if pair != "" {
			values.Add("attribute", pair)
		}
	}
	return values
}

// Selective reports whether the query has any filter. Choosing deleted instead of pending messages does not count as
// a filter.
func (q *MessageQuery) Selective() bool {
	s := q.Selection
	if isEmptyObject(s.Filter) { // An empty filter policy accepts everything.
		s.Filter = ""
	}
	byContents := s != Selection{} || q.Group != ""
	byState := q.State != "" && q.State != operator.StateDeleted
	return byContents || byState || q.Partition != nil
}

func formatTime(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano)
}

// formatUntil always writes the milliseconds, because a time without them includes its whole second.
func formatUntil(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z07:00")
}

// parser reads optional parameters. It returns zero for an empty parameter, and keeps the last error.
type parser struct {
	values url.Values
	err    error
}

func (p *parser) integer(name string, minimum, maximum int64) int64 {
	if p.values.Get(name) == "" {
		return 0
	}
	n, err := integer(p.values, name, minimum, maximum, 0)
	if err != nil {
		p.err = err
	}
	return n
}

func (p *parser) bool(name string) bool {
	text := p.values.Get(name)
	if text != "" && text != "true" && text != "false" {
		p.err = badRequest("%s is %s and must be true or false", name, quoted(text))
	}
	return text == "true"
}

// period parses a parameter that is a time or an age, and returns the first and last Unix millisecond that it covers.
// For example, a date covers its whole day.
func (p *parser) period(name string, now time.Time) (first, last int64) {
	text := p.values.Get(name)
	if text == "" {
		return 0, 0
	}
	text = strings.TrimSpace(text)
	zone := now.Location()
	if bare, zoned := strings.CutSuffix(text, " UTC"); zoned { // as the previews print a time
		text, zone = bare, time.UTC
	}
	if age, err := human.ParseDuration(text); err == nil && age >= 0 {
		first = max(now.Add(-age).UnixMilli(), 1)
		return first, first
	}
	const minutes = "2006-01-02T15:04"
	for _, layout := range []string{time.RFC3339, minutes + ":05", minutes, time.DateOnly} {
		start, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), zone)
		if err != nil {
			continue
		}
		end := start.Add(time.Second)
		switch {
		case layout == time.DateOnly:
			end = start.AddDate(0, 0, 1)
		case layout == minutes:
			end = start.Add(time.Minute)
		case strings.ContainsAny(text, ".,"): // It has a fraction of a second.
			end = start.Add(time.Millisecond)
		}
		return max(start.UnixMilli(), 1), max(end.UnixMilli()-1, 1)
	}
	p.err = badRequest("%s is %s and must be an age such as 10m or 2d, or a time such as 2026-03-01T14:30:00Z", name, quoted(text))
	return 0, 0
}
