package connlimit

import "context"

// Unwatched declares that the request runs to completion even if its client disconnects, so its
// context need not be canceled when the connection closes. It applies until the response is sent,
// and requires ConnState.
func Unwatched(ctx context.Context) {
	if c, ok := ctx.Value(contextKey{}).(*conn); ok {
		c.unwatched.Store(true)
	}
}

// Read implements io.Reader. While a handler runs, net/http reads one byte in the background to
// detect a disconnect, which costs a system call, a wait and two deadline changes. For an Unwatched
// request that read returns 0, nil immediately. No data is consumed, so this is safe for any reader.
func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 1 && c.unwatched.Swap(false) {
		return 0, nil
	}
	return c.Conn.Read(p)
}
