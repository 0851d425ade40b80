package sns

import (
	"encoding/base64"
	"strings"
)

// PageSize is the number of topics or subscriptions in one page of a list.
const PageSize = 100

// Page returns the first page of a sorted list, and the NextToken if the list has more items. The
// token holds the cursor of the last item, so paging stays correct while items are created and
// deleted. A cursor is a topic's name, optionally followed by a colon and any text.
func Page[T any](items []T, cursor func(T) string) (page []T, token string) {
	if len(items) <= PageSize {
		return items, ""
	}
	return items[:PageSize], base64.RawURLEncoding.EncodeToString([]byte(cursor(items[PageSize-1])))
}

// ParseToken returns the cursor in a NextToken, or "" for an empty token.
func ParseToken(token string) (string, error) {
	cursor, err := base64.RawURLEncoding.DecodeString(token)
	topic, _, _ := strings.Cut(string(cursor), ":")
	if err != nil || (token != "" && !ValidName(topic)) {
		return "", Invalid("NextToken")
	}
	return string(cursor), nil
}
