package console

import "testing"

func TestNoticeOfAChange(t *testing.T) {
	t.Parallel()
	const somebody = "An interrupted request, or somebody else, had already changed "
	for _, c := range []struct {
		tally, want string
		caution     bool
	}{
		{"delete 6 0 0 0 0 6", "Deleted 6 messages.", false},
		{"delete 6 0 0 0 0", "Deleted 6 messages.", false},
		{"delete 5 1 0 0 0 6", "Deleted 5 messages. Skipped 1 message: in flight.", false},
		{"delete 5 0 0 0 0 6", "Deleted 5 of 6 messages. The change was stopped with 1 message left.", true},
		{"delete 1 0 0 0 0 6 interrupted", "Deleted at least 1 of 6 messages. The outcome of a request is unknown, so up to 5 messages may be left. Search again to find out.", true},
		{"delete 0 0 0 0 0 6 interrupted", "The outcome of a request is unknown, so up to 6 messages may be left. Search again to find out.", true},
		{"delete 1 0 0 0 0 interrupted", "Deleted at least 1 message.", true},
		{"delete 0 0 0 0 1 1 interrupted", somebody + "1 message.", true},
		{"delete 1 2 0 0 3 6 interrupted", "Deleted at least 1 message. " + somebody + "3 messages. Skipped 2 messages: in flight.", true},
		{"redrive 3 2 0 1 0 6 interrupted", "Moved at least 3 messages. An interrupted request may still be moving 3 messages. Search again to see whether any are left.", true},
		{"delete 6 0 0 0", "", false},
	} {
		if got, caution := notice(c.tally); got != c.want || caution != c.caution {
			t.Errorf("%s: got %q and caution %v, want %q and %v", c.tally, got, caution, c.want, c.caution)
		}
	}
}
