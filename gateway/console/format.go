package console

import (
	"fmt"
	"html/template"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"sqsgate/gateway/admin"
	"sqsgate/internal/human"
)

func formats() template.FuncMap {
	return template.FuncMap{
		"line": human.Line, "lines": human.Lines,
		"count": formatCount, "messages": formatMessages, "rate": formatRate, "size": formatSize, "age": formatAge,
		"int64":      func(n int) int64 { return int64(n) },
		"plus":       func(a, b int64) int64 { return a + b },
		"minus":      func(a, b int64) int64 { return a - b },
		"millis":     func(seconds int64) int64 { return seconds * 1000 },
		"utc":        func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) },
		"absolute":   formatTime,
		"clock":      formatClock,
		"kept":       formatKept,
		"reason":     describeReason,
		"highlight":  highlight,
		"relative":   func(ms int64) string { return formatRelative(time.Until(time.UnixMilli(ms))) },
		"words":      func(s string) string { return strings.ToLower(strings.ReplaceAll(s, "_", " ")) },
		"parseQuery": url.ParseQuery,
		"compact":    compact,
		"grouped":    groupCounts,
		"segments":   segments,
		"sourceless": func(warning string) bool { return strings.Contains(warning, admin.SkipNoSource) },
		"queuePath":  queuePath, "topicPath": topicPath,
		"groupPath": func(queue, group string) string {
			return queuePath(queue) + "/messages?group=" + url.QueryEscape(group)
		},
		"arrivalTimes": func() string { return admin.ArrivalTimes },
		"list":         func(items ...any) []any { return items },
	}
}

// compact replaces each run of white space with one space.
func compact(s string) string { return strings.Join(strings.Fields(s), " ") }

// segments splits a URL, an ARN or a path after its separators, which is where a line may break.
func segments(s string) (parts []string) {
	for part := range strings.SplitAfterSeq(s, "/") {
		parts = append(parts, strings.SplitAfter(part, ":")...)
	}
	return parts
}

// formatCount separates the thousands of a number.
func formatCount(n int64) string { return humanize.Comma(n) }

var longCount = regexp.MustCompile(`\b\d{4,} (of the|messages)\b`)

// groupCounts separates the thousands of the numbers of messages in a warning of the admin API.
func groupCounts(warning string) string {
	return longCount.ReplaceAllStringFunc(warning, func(found string) string {
		digits, unit, _ := strings.Cut(found, " ")
		n, _ := strconv.ParseInt(digits, 10, 64) // It was printed from an int64.
		return formatCount(n) + " " + unit
	})
}

func formatMessages(n int64) string {
	if n == 1 {
		return "1 message"
	}
	return formatCount(n) + " messages"
}

func formatRate(perSecond float64) string {
	if perSecond > 0 && perSecond < 10 {
		return strconv.FormatFloat(max(perSecond, 0.1), 'f', 1, 64)
	}
	return formatCount(int64(perSecond + 0.5))
}

func formatSize(bytes int64) string {
	value := float64(bytes)
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for value >= 1024 && len(units) > 1 {
		value /= 1024
		units = units[1:]
	}
	return strings.TrimSuffix(strconv.FormatFloat(value, 'f', 1, 64), ".0") + " " + units[0]
}

// formatAge shows a number of seconds in its largest unit, and the next one unless that is zero.
func formatAge(seconds float64) string {
	n := int64(seconds)
	two := func(large, small int64, largeUnit, smallUnit string) string {
		if n%large < small {
			return fmt.Sprintf("%d %s", n/large, largeUnit)
		}
		return fmt.Sprintf("%d %s %d %s", n/large, largeUnit, n%large/small, smallUnit)
	}
	switch {
	case n >= 86400:
		return two(86400, 3600, "d", "h")
	case n >= 3600:
		return two(3600, 60, "h", "min")
	case n >= 60:
		return two(60, 1, "min", "s")
	}
	return fmt.Sprintf("%d s", n)
}

// formatKept says how long a consumer can read its uncommitted messages. The arguments are fields of admin.TopicConsumer.
func formatKept(seconds *int64, storageLimit int64, expiry *int64) string {
	if expiry != nil && (seconds == nil || *expiry <= *seconds) {
		return formatAge(float64(*expiry)) + ", and then they expire"
	}
	if seconds == nil {
		return "until committed"
	}

	period := formatAge(float64(*seconds))
	if storageLimit == 0 {
		return period
	}

	bySize := "until a partition has " + formatSize(storageLimit)
	if *seconds == 0 {
		return bySize
	}
	return period + ", and then " + bySize
}

// formatTime formats Unix milliseconds in UTC. It omits the zone, which every page's header shows. The search form
// accepts this format.
func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateTime) }

// formatClock is like formatTime, but leaves out today's date.
func formatClock(ms int64) string {
	today := time.Now().UTC().Format(time.DateOnly)
	return strings.TrimPrefix(formatTime(ms), today+" ")
}

func formatZonedTime(ms int64) string { return formatTime(ms) + " UTC" }

func formatRelative(d time.Duration) string {
	if d > 0 {
		return "in " + formatAge(d.Seconds()+1)
	}
	return formatAge(-d.Seconds()) + " ago"
}
