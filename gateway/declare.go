package gateway

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
)

// Declaration describes a queue that must exist with at least these attributes and
// tags.
type Declaration struct {
	Name       string
	Attributes map[string]string
	Tags       map[string]string
}

// DeclarationError reports a Declaration that cannot be applied. Err names the attribute.
type DeclarationError struct {
	Queue string
	Err   error
}

func (e *DeclarationError) Error() string { return fmt.Sprintf("queue %s: %v", e.Queue, e.Err) }

func (e *DeclarationError) Unwrap() error { return e.Err }

// CheckDeclarations validates declarations without consulting the catalog. It returns a
// *DeclarationError for the first repeated name, or else for the first invalid declaration.
func CheckDeclarations(all []Declaration) error {
	names := make(map[string]bool, len(all))
	for _, d := range all { // The other errors identify their declaration only by its name.
		if names[d.Name] {
			return &DeclarationError{d.Name, api.Errorf(api.QueueNameExists, "It is declared twice.")}
		}
		names[d.Name] = true
	}
	for _, d := range all {
		r := d.request()
		stored, err := checkNew(&r, api.FIFOAsked(r.Attributes))
		if err == nil {
			err = cmp.Or(catalog.CheckTopicSettings(stored), checkTargetSyntax(r.Attributes[api.AttrRedrivePolicy]))
		}
		if err != nil {
			return &DeclarationError{d.Name, err}
		}
	}
	return nil
}

// CheckDeclaredPolicies rejects the declared policies that a server rejects only if it enforces policies.
// It is meant for the sqsgate command, and returns the errors of Declare and DeclareTopics.
func CheckDeclaredPolicies(queues []Declaration, topics []declared.Topic) error {
	for _, q := range queues {
		if err := checkEnforceable(sqsService, q.Attributes[api.AttrPolicy]); err != nil {
			return &DeclarationError{q.Name, err}
		}
	}
	for _, t := range topics {
		if err := checkEnforceable(sns.Service, t.Attributes[sns.AttrPolicy]); err != nil {
			return &declared.Error{Topic: t.Name, Err: err}
		}
	}
	return nil
}

// request converts a declaration to a CreateQueue request. A name that ends in .fifo implies
// FifoQueue.
func (d *Declaration) request() api.CreateQueueRequest {
	r := api.CreateQueueRequest{QueueName: d.Name, Attributes: maps.Clone(d.Attributes), Tags: d.Tags}
	if _, said := r.Attributes[api.AttrFifoQueue]; !said && api.IsFIFOName(d.Name) {
		if r.Attributes == nil {
			r.Attributes = map[string]string{}
		}
		r.Attributes[api.AttrFifoQueue] = "true"
	}
	return r
}

// Declare creates the missing queues and sets the declared attributes and tags on existing ones.
// It is idempotent, and it never deletes, purges or resets anything that is not declared.
// It returns a *DeclarationError for an invalid declaration, and another error if the topic
// server is unreachable. After an error, some declarations may have been applied.
func (s *Server) Declare(ctx context.Context, all []Declaration) error {
	if err := CheckDeclarations(all); err != nil {
		return err
	}
	// Redrive policies are set last, because they can name other queues of the list.
	for _, policies := range []bool{false, true} {
		for i := range all {
			if err := s.declare(ctx, &all[i], policies); err != nil {
				return declarationError(all[i].Name, err)
			}
		}
	}
	return nil
}

// declarationError wraps err in a DeclarationError if the operator must fix it, but not if it is transient.
func declarationError(name string, err error) error {
	if isTransient(err) {
		return fmt.Errorf("declaring queue %s: %w", name, err)
	}
	return &DeclarationError{name, err}
}

func isTransient(err error) bool {
	kind := toAPIError(err).Kind
	return kind == api.ServiceUnavailable || kind == api.InternalFailure
}

// declare applies one pass of a declaration. If policies is set, it sets only the RedrivePolicy. Otherwise it
// creates or updates the queue with everything else.
func (s *Server) declare(ctx context.Context, d *Declaration, policies bool) error {
	request := d.request()
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout)
	defer cancel()

	fifo := api.FIFOAsked(request.Attributes)
	if !policies {
		initial, err := checkNew(&request, fifo)
		if err != nil {
			return err
		}
		if err := s.guard.policies.check(sqsService, d.Name, initial[api.AttrPolicy]); err != nil {
			return err
		}

		delete(initial, api.AttrRedrivePolicy)
		q, created, err := s.broker.Create(ctx, d.Name, fifo, initial, d.Tags)
		if err != nil || created {
			return err
		}

		if err := cmp.Or(s.checkExisting(ctx, &q, fifo, nil), api.CheckTags(d.Tags, q.Tags)); err != nil {
			return err
		}
		if changed := differing(d.Tags, q.Tags); len(changed) > 0 {
			if _, err := s.opts.Catalog.SetTags(ctx, q.Name, changed, nil); err != nil {
				return err
			}
		}
	}

	q, err := s.broker.Lookup(ctx, d.Name)
	if err != nil {
		return err
	}
	stored, err := api.CheckQueueAttributes(request.Attributes, q.Attributes, q.FIFO)
	if err != nil {
		return err
	}

	// Set only the attributes that belong to this pass and differ from the stored ones.
	set := map[string]string{}
	for name := range request.Attributes {
		one := map[string]string{name: stored[name]}
		if (name == api.AttrRedrivePolicy) == policies && api.Differs(one, q.Attributes) != "" {
			set[name] = request.Attributes[name]
		}
	}
	if len(set) == 0 {
		return nil
	}
	return s.setAttributes(ctx, nil, q, set)
}

// differing returns the entries of want that are missing or different in have.
func differing(want, have map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range want {
		if now, ok := have[key]; !ok || now != value {
			out[key] = value
		}
	}
	return out
}
