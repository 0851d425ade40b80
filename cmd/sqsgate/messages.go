package main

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
)

// messagesCommand changes the selected messages of a queue. It has a command for each action of the
// admin API.
type messagesCommand struct{ kong.Plugins }

// newMessagesCommand defines the commands. The parser reads them from struct tags, so each becomes the
// only field of a struct type.
func newMessagesCommand() messagesCommand {
	var c messagesCommand
	for _, action := range admin.MessageActions() {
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

// messageVerbs returns the actions as the beginning of a sentence, such as "Delete, redrive or release".
func messageVerbs() string {
	actions := admin.MessageActions()
	last := len(actions) - 1
	text := actions[0].Verb()
	for _, action := range actions[1:last] {
		text += ", " + action.Name
	}
	return text + " or " + actions[last].Name
}

// selectedAction returns the action of the command that the parser has selected.
func selectedAction(line *kong.Context) admin.MessageAction {
	actions := admin.MessageActions()
	i := slices.IndexFunc(actions, func(action admin.MessageAction) bool { return action.Name == line.Selected().Name })
	return actions[i]
}

// confirmedSelection is a selection that the user must confirm.
type confirmedSelection struct {
	selection
	All bool `help:"Select every message. Required if no other flag selects any."`
	Yes bool `short:"y" help:"Do not show a sample, and do not ask."`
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

// sampleMessages and sampleBytes bound the sample that is shown before a change.
const sampleMessages, sampleBytes = 5, 100

// preview prints a sample of the selection, and returns its size. It passes every page to visit.
func (c *confirmedSelection) preview(ctx context.Context, p *process, limit int, visit func(*resultPage)) (int, error) {
	shown := 0
	how := pager{route: "messages", limit: limit, pin: true, extra: url.Values{"body_limit": {fmt.Sprint(sampleBytes)}}}
	count, _, err := c.walk(ctx, p, how, func(page *resultPage) error {
		var out bytes.Buffer
		for i := range min(len(page.Messages), sampleMessages-shown) {
			m := &page.Messages[i]
			shown++
			printLine(&out, "%s  %s  %-9s  %s", m.ID, formatMillis(m.Arrived), m.State, cmp.Or(m.Body.Text, describeBody(&m.Body)))
		}
		visit(page)
		_, err := p.stdout.Write(out.Bytes())
		return err
	})
	if err == nil && count > shown {
		_, err = fmt.Fprintf(p.stdout, "... and %d more\n", count-shown)
	}
	return count, err
}

// confirm asks a question on the terminal, and returns an error unless the user agrees.
func confirm(p *process, question string) error {
	if !term.IsTerminal(os.Stdin.Fd()) {
		return errors.New("nothing was changed; add --yes to proceed")
	}
	_, _ = fmt.Fprintf(p.stderr, "%s [y/N] ", question)
	line, _ := bufio.NewReader(os.Stdin).ReadString('\n') // No input means no.
	if reply := strings.ToLower(strings.TrimSpace(line)); reply != "y" && reply != "yes" {
		return errors.New("nothing was changed")
	}
	return nil
}

// editCommand applies an action to the selection.
type editCommand struct {
	confirmedSelection
	Limit int `placeholder:"N" help:"Select at most this many messages. Default: no limit."`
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
func (c *editCommand) Run(ctx context.Context, p *process, line *kong.Context) error {
	return c.edit(ctx, p, selectedAction(line), "")
}

// Run moves the messages.
func (c *moveCommand) Run(ctx context.Context, p *process, line *kong.Context) error {
	return c.edit(ctx, p, selectedAction(line), c.To)
}

func (c *editCommand) edit(ctx context.Context, p *process, action admin.MessageAction, to string) error {
	if !c.Yes {
		inFlight := 0
		count, err := c.preview(ctx, p, c.Limit, func(page *resultPage) {
			for i := range page.Messages {
				if page.Messages[i].State == admin.MessageInFlight {
					inFlight++
				}
			}
		})
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(p.stdout, "Selected %s, with %d in flight.\n", messageCount(count), inFlight)
		if count == 0 {
			return nil
		}
		if err := confirm(p, action.Verb()+" the selection?"); err != nil {
			return err
		}
	}
	var changed, inFlight, noSource int
	how := pager{
		method: http.MethodPost, route: action.Route(), limit: c.Limit, pin: true,
		extra: url.Values{"all": {strconv.FormatBool(c.All)}, "to": {to}},
	}
	matched, _, err := c.walk(ctx, p, how, func(page *resultPage) error {
		changed += page.Changed
		inFlight += page.InFlight
		noSource += page.NoSource
		return nil
	})
	if err == nil || matched > 0 {
		_, _ = fmt.Fprintf(p.stdout, "%s %s.\n", action.PastTense, messageCount(changed))
	}
	skipped := func(n int, reason string) {
		if n > 0 {
			_, _ = fmt.Fprintf(p.stdout, "Skipped %s: %s.\n", messageCount(n), reason)
		}
	}
	skipped(inFlight, "in flight")
	skipped(noSource, "no source queue to return to; use --to")
	skipped(matched-changed-inFlight-noSource, action.Unchanged)
	return err
}
