package migrate

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Notes say what an import leaves out or renames, and what will behave differently.
type Notes struct {
	remarks []string
	losses  []string
	unread  bool
}

// Notef adds a note. Text from a server or a file must be quoted in it.
func (n *Notes) Notef(format string, args ...any) {
	n.remarks = append(n.remarks, fmt.Sprintf(format, args...))
}

// Lossf adds a note about a definition, or a part of one, that the source has and the output lacks.
func (n *Notes) Lossf(format string, args ...any) {
	n.losses = append(n.losses, fmt.Sprintf(format, args...))
}

// Unreadf adds a loss whose cause is that the source could not be read. Other credentials or another run could avoid it.
func (n *Notes) Unreadf(format string, args ...any) {
	n.Lossf(format, args...)
	n.unread = true
}

// Append adds the notes of other.
func (n *Notes) Append(other *Notes) {
	n.remarks = append(n.remarks, other.remarks...)
	n.losses = append(n.losses, other.losses...)
	n.unread = n.unread || other.unread
}

// HasUnread reports whether Unreadf has been called.
func (n *Notes) HasUnread() bool { return n.unread }

// WriteNotes prints the notes. The losses and their count come last, where they are seen.
func (n *Notes) WriteNotes(out io.Writer) error {
	lines := joinEqual(n.remarks)
	for _, loss := range joinEqual(n.losses) {
		lines = append(lines, "lost: "+loss)
	}
	if len(n.losses) > 0 {
		lines = append(lines, fmt.Sprintf("the output is incomplete; losses: %d", len(n.losses)))
	}

	for _, line := range lines {
		if _, err := fmt.Fprintln(out, "note:", line); err != nil {
			return err
		}
	}
	return nil
}

// statement is a note without the name of its subject. kind is empty if the note is about no single queue or topic.
type statement struct{ kind, text string }

// joinEqual makes one note of those that differ at most in the queue or topic that they begin with.
func joinEqual(notes []string) (joined []string) {
	var order []statement
	subjects := make(map[statement][]string)
	for _, note := range notes {
		s, name := splitNote(note)
		if subjects[s] == nil {
			order = append(order, s)
		}
		subjects[s] = append(subjects[s], name)
	}

	for _, s := range order {
		switch names := slices.Compact(subjects[s]); {
		case s.kind == "":
			joined = append(joined, s.text)
		case len(names) == 1:
			joined = append(joined, s.kind+" "+names[0]+s.text)
		default:
			joined = append(joined, fmt.Sprintf("each of the %d %ss %s%s", len(names), s.kind, strings.Join(names, ", "), s.text))
		}
	}
	return joined
}

func splitNote(note string) (s statement, quotedName string) {
	kind, rest, _ := strings.Cut(note, " ")
	name, err := strconv.QuotedPrefix(rest)
	if err != nil || (kind != "queue" && kind != "topic") {
		return statement{text: note}, ""
	}
	return statement{kind: kind, text: rest[len(name):]}, name
}
