package catalog

import (
	"context"
	"errors"
)

// errUnbound means that the queue is in the catalog log, but the log does not yet record that its topic exists.
var errUnbound = errors.New("the queue's topic has not been created yet")

// LastError returns the reason why this gateway cannot serve the queue with this canonical name, or
// nil if the catalog knows of none. The error may be a *HiddenError.
func (c *Catalog) LastError(name string) error {
	if topic := c.verifier.hiddenTopic(name); topic != "" {
		return &HiddenError{Queue: name, Topic: topic}
	}
	if e, known := c.Entry(name); known && !e.Bound {
		return errUnbound
	}
	return nil
}

// Inspect returns the *SettingsError with which a Catalog with these options would refuse to start. It only reads. Any
// other error means that the settings could not be compared before ctx ended.
//
// If the settings match, Inspect calls visit with the stored catalog. visit may look at the
// entries in memory and describe their topics. It must change nothing, and must not keep the Catalog.
func Inspect(ctx context.Context, o Options, visit func(*Catalog)) error {
	c, err := wire(o, true)
	if err != nil {
		return err
	}
	return c.admission.Inspect(ctx, func() { visit(c) })
}
