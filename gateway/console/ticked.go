package console

import (
	"net/http"
	"slices"
	"strconv"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

// The parameters of the form that acts on the ticked rows of a list.
const (
	// paramTicked is present even if no row is ticked. Without it, the selection would be every message.
	paramTicked = "ticked"
	paramRow    = "row" // the position token of one message
)

// notingRows wraps a pageSource so that it also fills the map with a checkbox value for each message.
func (all pageSource) notingRows(rows map[operator.Position]string) pageSource {
	return func(query admin.MessageQuery) (*admin.MessageList, error) {
		page, err := all(query)
		if err != nil || len(page.Messages) == 0 {
			return page, err
		}
		positions, err := operator.ParsePositions(page.Positions)
		for _, at := range positions.List {
			rows[at] = operator.Positions{Incarnation: positions.Incarnation, List: []operator.Position{at}}.String()
		}
		return page, err
	}
}

// tickedRows returns the messages whose checkboxes the user has ticked, sorted by partition and offset.
func tickedRows(r *http.Request) ([]operator.Positions, error) {
	tokens := r.URL.Query()[paramRow]
	if len(tokens) == 0 {
		return nil, invalid("No message is ticked. Go back, and tick the messages that you want to change.")
	}
	if len(tokens) > messagesPerPage {
		return nil, invalid("More than %d messages are ticked. Search for them instead.", messagesPerPage)
	}
	var rows []operator.Positions
	for _, token := range tokens {
		row, err := operator.ParsePositions(token)
		if err != nil || len(row.List) != 1 {
			return nil, invalid("The address of this page is damaged. Go back, and tick the messages again.")
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b operator.Positions) int { return a.List[0].Compare(b.List[0]) })
	return slices.CompactFunc(rows, func(a, b operator.Positions) bool { return a.List[0] == b.List[0] }), nil
}

// only restricts a pageSource to the messages that the user has ticked. It fetches one per page, because their offsets
// may be far apart. The page token is the row's index, and the page is empty if the message is gone.
func (all pageSource) only(rows []operator.Positions) pageSource {
	return func(query admin.MessageQuery) (*admin.MessageList, error) {
		index, _ := strconv.Atoi(query.PageToken) // Empty on the first page.
		if index < 0 || index >= len(rows) {
			return nil, errNoPage
		}
		at := rows[index].List[0]
		page, err := all(admin.MessageQuery{Partition: &at.Partition, Offset: at.Offset, Limit: 1, BodyLimit: query.BodyLimit})
		if err != nil {
			return nil, err
		}
		if page.Positions != rows[index].String() { // The checked message is gone: the result is a later message, or from a recreated queue.
			page.Messages = nil
			page.Positions = ""
		}
		page.Scanned = 1
		page.Remaining = int64(len(rows) - index - 1)
		page.NextPageToken = ""
		if page.Remaining > 0 {
			page.NextPageToken = strconv.Itoa(index + 1)
		}
		return page, nil
	}
}
