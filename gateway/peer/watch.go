package peer

import "context"

// Unwatched says that the request of a context goes on whether or not its client stays: the
// context need not end when the connection does. It holds until the request is answered, and
// needs ConnState.
func Unwatched(ctx context.Context) {
	if c, ok := ctx.Value(contextKey{}).(*conn); ok {
		c.unwatched.Store(true)
	}
}

// Read is io.Reader. While a handler runs, net/http reads one byte to learn of the client's going:
// a system call, a wait, and two deadlines to end it. For an Unwatched request that read ends at
// once, without a byte, which takes nothing from any other reader either.
func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 1 && c.unwatched.Swap(false) {
		return 0, nil
	}
	return c.Conn.Read(p)
}
