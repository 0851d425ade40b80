package simulation_test

import (
	"errors"
	"slices"
	"sync"
)

// roundCall is a call that a round makes. Its values are those most likely to harm a message.
type roundCall struct {
	// name begins with the action, followed by the attribute if the call sets one.
	name string
	// send makes the call, and returns an error if it is refused.
	send func(*round) error
	// effect, if set, updates the model and the ledger after the call is accepted.
	effect func(*round)
	// undo, if set, reverts a call that rightly keeps messages waiting.
	undo func(*round)
	// forbidden means that the server refuses the call in every state, and fussy that it may do so in all but the first.
	forbidden, fussy bool
	// mild means that it ends no debt and keeps no message from being stored, so it can share a round with others.
	mild bool
	// needs are the traits without which the call makes no sense.
	needs traits
}

func (c roundCall) variant(text string) roundCall {
	c.name += " " + text
	return c
}

func (c roundCall) withEffect(effect func(*round)) roundCall {
	c.effect = effect
	return c
}

func (c roundCall) withUndo(undo func(*round)) roundCall {
	c.undo = undo
	return c
}

func (c roundCall) alwaysRefused() roundCall {
	c.forbidden = true
	return c
}

func (c roundCall) oftenRefused() roundCall {
	c.fussy = true
	return c
}

func (c roundCall) needing(needs traits) roundCall {
	c.needs = needs
	return c
}

func mild(calls ...roundCall) []roundCall {
	for i := range calls {
		calls[i].mild = true
	}
	return calls
}

// act returns a call that cannot be refused.
func act(name string, do func(*round)) roundCall {
	return roundCall{name: name, send: func(r *round) error {
		do(r)
		return nil
	}}
}

// inTurn returns a call that makes several, until one is refused.
func inTurn(name string, calls ...roundCall) roundCall {
	return roundCall{name: name, send: func(r *round) error {
		for _, c := range calls {
			if err := r.make(c); err != nil {
				return err
			}
		}
		return nil
	}}
}

// atOnce returns a call that makes several concurrently. Only their effects may touch the model or the ledger.
func atOnce(name string, calls ...roundCall) roundCall {
	return roundCall{name: name, send: func(r *round) error {
		errs := make([]error, len(calls))
		var requests sync.WaitGroup
		for i, c := range calls {
			requests.Go(func() { errs[i] = c.send(r) })
		}
		requests.Wait()

		for i, c := range calls {
			if errs[i] == nil && c.effect != nil {
				c.effect(r)
			}
		}
		return errors.Join(errs...)
	}}
}

// deferred returns a call whose parameters depend on the round.
func deferred(name string, choose func(*round) roundCall) roundCall {
	return roundCall{name: name, send: func(r *round) error { return r.make(choose(r)) }}
}

func roundCalls(n roundNames) []roundCall {
	return slices.Concat(
		queueCalls(n), deletionCalls(n), queueAttributeCalls(n), messageCalls(n), libraryCalls(n), moveCalls(n), operatorCalls(n),
		topicCalls(n), topicAttributeCalls(n), subscriptionCalls(n),
	)
}
