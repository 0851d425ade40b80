package console

import (
	"net/http"
	"strconv"
	"strings"
)

const rowsPerPage = 50

func matches(name, search string) bool {
	return len(search) <= len(name) && strings.Contains(strings.ToLower(name), strings.ToLower(search))
}

// pager describes a page of a list. From and To count from 1.
type pager struct {
	From, To, Total int64
	Previous, Next  string // links, or ""
}

// paginate returns the page of a list that the request asks for, or the nearest one.
func paginate[T any](r *http.Request, all []T) ([]T, pager) {
	asked, _ := strconv.Atoi(r.URL.Query().Get("page")) // An invalid number means the first page.
	number := max(1, min(asked, (len(all)+rowsPerPage-1)/rowsPerPage))
	from, to := (number-1)*rowsPerPage, min(number*rowsPerPage, len(all))
	p := pager{From: int64(from + 1), To: int64(to), Total: int64(len(all))}
	if number > 1 {
		p.Previous = with(r.URL, "page", strconv.Itoa(number-1))
	}
	if to < len(all) {
		p.Next = with(r.URL, "page", strconv.Itoa(number+1))
	}
	return all[from:to], p
}
