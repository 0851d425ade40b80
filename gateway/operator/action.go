package operator

import (
	"slices"
	"strings"

	"sqsgate/consumer/lease"
)

// Action is a change that an operator can apply to selected messages.
type Action struct {
	// Name is the last segment of the action's route, its CLI command and its name in the peer protocol.
	Name string
	// AuditName is the action's name in the audit log.
	AuditName string
	// Input is the command for the state machine that tracks a partition's messages.
	Input lease.Kind

	// States are the states of the messages that the action changes. Other messages are skipped.
	States []string
	// Moves means that the action writes the messages to another queue, which the operator may name.
	Moves bool
	// Destructive means that the messages are lost. The console warns of that.
	Destructive bool
	// SkipsSucceed means that skipped messages need no change, so the CLI command succeeds even if it skips
	// all of them.
	SkipsSucceed bool

	// PastTense begins the summary of a change, as in "Moved 3 messages".
	PastTense string
	// Help describes the CLI command, and Example has the arguments of a typical call.
	Help, Example string
	// Confirmation tells the user of the console what is about to happen.
	Confirmation string
	// Unchanged is the explanation shown for skipped messages. Messages that are in flight or have no target queue
	// are explained separately.
	Unchanged string
}

// The names of the actions that other code refers to.
const (
	Delete  = "delete"
	Redrive = "redrive"
	Release = "release"
)

// Actions is the table of actions, in the order in which help and errors list them.
func Actions() []Action {
	return []Action{
		{
			Name:         Delete,
			AuditName:    "DeleteMessages",
			Input:        lease.Discard,
			States:       []string{StateVisible, StateDelayed},
			Destructive:  true,
			PastTense:    "Deleted",
			Help:         "Delete the selected messages. Messages in flight are skipped, unless they are paused or their move to another queue is stalled.",
			Example:      "orders-dlq --id ID",
			Confirmation: "The messages are deleted from the queue. Messages in flight are skipped, unless they are paused or their move to another queue is stalled.",
			Unchanged:    "received or removed meanwhile",
		},
		{
			Name:         Redrive,
			AuditName:    "RedriveMessages",
			Input:        lease.Redrive,
			States:       []string{StateVisible, StateDelayed},
			Moves:        true,
			PastTense:    "Moved",
			Help:         "Move the selected dead letters back to their source queues, or any messages to --to. Messages in flight are skipped, unless they are paused.",
			Example:      "orders-dlq --attribute tenant=acme --since 2h",
			Confirmation: "The messages move to another queue. Messages in flight are skipped, unless they are paused.",
			Unchanged:    "received or removed meanwhile",
		},
		{
			Name:         Release,
			AuditName:    "ReleaseMessages",
			Input:        lease.ReleasePicks,
			States:       []string{StateInFlight, StateDelayed},
			SkipsSucceed: true,
			PastTense:    "Released",
			Help:         "End the visibility timeouts and delays of the selected messages, which unblocks their FIFO groups.",
			Example:      "orders.fifo --group customer-7 --yes",
			Confirmation: "Their visibility timeout or delay ends now. A consumer that still works on one may process it twice.",
			Unchanged:    "already visible, or changed meanwhile",
		},
	}
}

// Find returns the action with the given name.
func Find(name string) (Action, bool) {
	for _, action := range Actions() {
		if action.Name == name {
			return action, true
		}
	}
	return Action{}, false
}

// Names returns the names of all actions as a phrase, such as "delete, redrive or release".
func Names() string {
	var names []string
	for _, action := range Actions() {
		names = append(names, action.Name)
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " or " + names[last]
}

// Verb returns the name as the first word of a sentence or a button.
func (a Action) Verb() string { return strings.ToUpper(a.Name[:1]) + a.Name[1:] }

// Route returns the action's URL path relative to a queue's URL, in the admin API and in the console.
func (a Action) Route() string { return "messages/" + a.Name }

// AppliesTo reports whether the action changes a message. A message that is being moved can only be deleted, and only if
// the move is stalled. A message that is held for its size is treated as visible, because no client works on it.
// Nor does one work on a paused message, to which every action applies.
func (a Action) AppliesTo(m *Message) bool {
	if m.Stalled {
		return a.Input == lease.Discard
	}
	if m.TooLarge {
		return slices.Contains(a.States, StateVisible)
	}
	if m.Paused {
		return true
	}
	return !m.Moving && slices.Contains(a.States, m.State)
}
