package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/charmbracelet/x/term"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/human"
)

// MessagesCommand changes the selected messages of a queue. It has a command for each action of the
// admin API.
type MessagesCommand struct{ kong.Plugins }

// NewMessagesCommand defines the commands. The parser reads them from struct tags, so each becomes the
// only field of a struct type.
func NewMessagesCommand() MessagesCommand {
	var c MessagesCommand
	for _, action := range operator.Actions() {
		field := reflect.StructField{
			Name: action.Verb(),
			Type: reflect.TypeFor[editCommand](),
			Tag:  reflect.StructTag(fmt.Sprintf(`cmd:"" name:%q help:%q`, action.Name, action.Help)),
		}
		if action.Moves {
			field.Type = reflect.TypeFor[moveCommand]()
		}
		holder := reflect.StructOf([]reflect.StructField{field})
		c.Plugins = append(c.Plugins, reflect.New(holder).Interface())
	}
	return c
}

// MessageVerbs returns the actions as the beginning of a sentence, such as "Delete, redrive or release".
func MessageVerbs() string {
	actions := operator.Actions()
	last := len(actions) - 1
	text := actions[0].Verb()
	for _, action := range actions[1:last] {
		text += ", " + action.Name
	}
	return text + " or " + actions[last].Name
}

// selectedAction returns the action of the command that the parser has selected.
func selectedAction(line *kong.Context) operator.Action {
	actions := operator.Actions()
	i := slices.IndexFunc(actions, func(action operator.Action) bool { return action.Name == line.Selected().Name })
	return actions[i]
}

// confirmedSelection is a selection that the user must confirm.
type confirmedSelection struct {
	selection
	All bool `help:"Select every message. Required if no other flag selects any."`
	consent
}

// parse also rejects an empty selection.
func (c *confirmedSelection) parse() error {
	if err := c.selection.parse(); err != nil {
		return err
	}
	if !c.All && !c.query.Selective() {
		return errors.New("the selection is empty; use a flag such as --id, --contains or --since, or --all for every message")
	}
	return nil
}

var errAllSkipped = errors.New("nothing was changed: every selected message was skipped")

// sampleMessages and sampleBytes bound the sample that is shown before a change.
const sampleMessages, sampleBytes = 5, 100

// preview prints a sample of the selection, and counts it.
func (c *editCommand) preview(ctx context.Context, streams Streams, action operator.Action) (*admin.Preview, error) {
	queue := new(admin.Queue)
	if err := c.fetch(ctx, "/api/queues/"+url.PathEscape(c.Queue), queue); err != nil {
		return nil, err
	}

	preview := admin.NewPreview(action, queue, c.messages(ctx))
	shown := 0
	w := &admin.Walk{Query: c.query, Limit: int64(c.Limit), Pin: true}
	w.Query.BodyLimit = sampleBytes
	err := follow(streams, w, w.Pages(c.messages(ctx)), func(page *admin.MessageList) error {
		var out bytes.Buffer
		for i := range min(len(page.Messages), sampleMessages-shown) {
			m := &page.Messages[i]
			shown++
			printLine(&out, "%s  %s  %-9s  %s", m.ID, formatMillis(m.Arrived), m.State, cmp.Or(m.Body.Text, describeBody(&m.Body)))
		}
		if _, err := streams.Stdout.Write(out.Bytes()); err != nil {
			return err
		}
		return preview.Add(page)
	})
	count := int(w.Found)
	if err == nil && count > shown {
		_, err = fmt.Fprintf(streams.Stdout, "... and %d more\n", count-shown)
	}
	return preview, err
}

// confirm asks a question on the terminal, and returns an error unless the user agrees.
func confirm(streams Streams, question string) error {
	if !term.IsTerminal(os.Stdin.Fd()) {
		return errors.New("nothing was changed; add --yes to proceed")
	}
	_, _ = fmt.Fprintf(streams.Stderr, "%s [y/N] ", question)
	line, _ := bufio.NewReader(os.Stdin).ReadString('\n') // No input means no.
	if reply := strings.ToLower(strings.TrimSpace(line)); reply != "y" && reply != "yes" {
		return errors.New("nothing was changed")
	}
	return nil
}

// editCommand applies an action to the selection.
type editCommand struct {
	confirmedSelection
	Limit int `placeholder:"N" help:"Select at most this many messages, or 0 for all. Default: 0."`
}

// moveCommand applies an action that moves messages to another queue.
type moveCommand struct {
	editCommand
	To string `placeholder:"QUEUE" help:"Queue to move the messages to. Default: the source of each dead letter."`
}

// Validate is called by the parser. The gateway checks the other flags.
func (c *editCommand) Validate() error {
	if c.Limit < 0 {
		return errors.New("--limit must not be negative")
	}
	return c.parse()
}

// Run changes the messages.
func (c *editCommand) Run(ctx context.Context, streams Streams, line *kong.Context) error {
	return c.edit(ctx, streams, selectedAction(line), "")
}

// Run moves the messages.
func (c *moveCommand) Run(ctx context.Context, streams Streams, line *kong.Context) error {
	return c.edit(ctx, streams, selectedAction(line), c.To)
}

func (c *editCommand) edit(ctx context.Context, streams Streams, action operator.Action, to string) error {
	change := &admin.Change{Action: action.Name, To: to, All: c.All}
	if c.asks(streams) {
		preview, err := c.preview(ctx, streams, action)
		if err == nil {
			err = c.ask(ctx, streams, preview, action, to)
		}
		if err != nil || preview.Affected() == 0 {
			return err
		}
		change.Query = c.query
		change.Positions = preview.Positions
	} else {
		change.Walk = admin.Walk{Query: c.query, Limit: int64(c.Limit), Pin: true}
		change.Unconfirmed = true
	}
	sender := &editSender{selection: &c.selection, action: action}
	pages := change.Pages(func(e admin.Edit) (*admin.EditResult, error) { return sender.send(ctx, &e) })
	err := follow(streams, &change.Walk, pages, func(*admin.EditResult) error { return nil })
	err = cmp.Or(err, sender.rejection)
	if err == nil || change.Found > 0 || change.Tally.Changed > 0 {
		printTally(streams, action, change.Tally)
	}
	if err == nil && change.Tally.SkippedAll() && !action.SkipsSucceed {
		return errAllSkipped
	}
	return err
}

// editSender sends the pages of a change.
type editSender struct {
	selection *selection
	action    operator.Action
	rejection error // the first rejection of a message that the change has got past
}

// send changes a page. A page in which a target has rejected messages counts as done, and is never repeated: a
// repetition would take the moved messages that have returned meanwhile. A result that comes with an error has only Changed.
func (s *editSender) send(ctx context.Context, e *admin.Edit) (*admin.EditResult, error) {
	result, err := s.selection.request[admin.EditResult](ctx, http.MethodPost, s.action.Route(), editValues(e))
	response, failed := errors.AsType[*responseError](err)
	if !failed {
		return result, err
	}
	if response.failure.Result == nil {
		return &admin.EditResult{Changed: response.failure.Changed}, err
	}

	s.rejection = cmp.Or(s.rejection, err)
	return response.failure.Result, nil
}

// ask describes a selection. Unless that is empty, it returns an error if the user does not confirm it.
func (c *editCommand) ask(ctx context.Context, streams Streams, preview *admin.Preview, action operator.Action, to string) error {
	_, _ = fmt.Fprintf(streams.Stdout, "Selected %s, with %d in flight.\n", messageCount(int(preview.Count)), preview.InFlight)
	if preview.Count == 0 {
		return nil
	}
	if to != "" {
		preview.Sourceless = 0
	}
	for _, sentence := range preview.Consequences(formatMillis) {
		_, _ = fmt.Fprintln(streams.Stdout, human.Line(sentence))
	}
	if preview.Affected() == 0 && action.SkipsSucceed {
		return nil
	}
	if preview.Affected() == 0 {
		return errAllSkipped
	}
	if action.Moves {
		for _, warning := range c.redriveWarnings(ctx, preview, to) {
			_, _ = fmt.Fprintln(streams.Stderr, "Warning:", human.Line(warning))
		}
	}

	count := messageCount(int(preview.Affected()))
	if preview.IsUpperBound() {
		count = "up to " + count
	}
	question := action.Verb() + " " + count
	if to != "" {
		question += " to " + human.Line(to)
	}
	return confirm(streams, question+"?")
}

// redriveWarnings says who else would get the selection. A failure is only a warning too.
func (c *editCommand) redriveWarnings(ctx context.Context, preview *admin.Preview, to string) []string {
	values := url.Values{"origins": {preview.Origins.String()}}
	if to != "" {
		values.Set("to", to)
	}

	response, err := c.request[admin.RedriveWarnings](ctx, http.MethodGet, "redrive-warnings", values)
	if err != nil {
		return []string{"The other consumers of the destination are not known: " + err.Error()}
	}
	return response.Warnings
}

// editValues returns the parameters of an edit.
func editValues(e *admin.Edit) url.Values {
	values := e.Values()
	values.Set("all", strconv.FormatBool(e.All))
	for name, value := range map[string]string{"to": e.To, "positions": e.Positions, "skipped_groups": e.SkippedGroups} {
		if value != "" {
			values.Set(name, value)
		}
	}
	return values
}

func printTally(streams Streams, action operator.Action, t admin.Tally) {
	_, _ = fmt.Fprintf(streams.Stdout, "%s %s.\n", action.PastTense, messageCount(int(t.Changed)))
	for _, skip := range t.Skips(action) {
		if skip.Reason == admin.SkipNoSource {
			skip.Reason += "; use --to"
		}
		_, _ = fmt.Fprintf(streams.Stdout, "Skipped %s: %s.\n", messageCount(int(skip.Count)), skip.Reason)
	}
}
