package replica

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	snsentry "sqsgate/internal/sns/entry"
)

// Deployment holds the settings that map queue names to topics and consumers. The catalog log stores names only, so all
// gateways that share the log must use the same settings.
type Deployment struct {
	// QueueRoot is relative to the database; "" is the database itself.
	QueueRoot string `json:"queue_root"`
	// Consumer is the consumer of queues whose name has no "@".
	Consumer string `json:"consumer"`
}

// String returns "<queue root>@<consumer>".
func (d Deployment) String() string { return d.QueueRoot + "@" + d.Consumer }

// ParseDeployment is the inverse of Deployment.String.
func ParseDeployment(text string) (Deployment, error) {
	root, consumer, _ := strings.Cut(text, "@")
	d := Deployment{QueueRoot: strings.Trim(root, "/"), Consumer: consumer}
	if !d.valid() {
		return Deployment{}, fmt.Errorf("want QUEUE-ROOT@CONSUMER, such as team/queues@%[1]s, or @%[1]s without a queue root", FormerConsumer)
	}
	return d, nil
}

func (d Deployment) valid() bool {
	invalid := func(part string) bool { return !ValidPart(part) }
	return ValidPart(d.Consumer) && (d.QueueRoot == "" || !slices.ContainsFunc(strings.Split(d.QueueRoot, "/"), invalid))
}

// ARNSettings holds the settings that decide which ARNs match a queue or an SNS topic. They are recorded only so that a
// starting gateway can tell what has changed.
type ARNSettings struct {
	Account string `json:"account,omitempty"`
	// Region is "" if only the account was recorded. StrictARNs is then unknown too.
	Region     string `json:"region,omitempty"`
	StrictARNs bool   `json:"strict_arns,omitempty"`
}

// CompletedBy returns a with the values of other in place of those that were not recorded.
func (a ARNSettings) CompletedBy(other ARNSettings) ARNSettings {
	if a.Region == "" {
		other.Account = cmp.Or(a.Account, other.Account)
		return other
	}
	return a
}

// Enforcement tells a starting gateway since when policies have been enforced as they are now.
type Enforcement struct {
	// Settings is opaque. It is "" if nothing is recorded.
	Settings string `json:"settings"`
	// Since is when the server stored the record that changed Settings, in epoch milliseconds.
	Since int64 `json:"since,omitempty"`
}

// Deployment returns the settings that the log records.
func (n Names) Deployment() Deployment {
	return Deployment{QueueRoot: n.Relative(n.Root), Consumer: n.Consumer}
}

// Relative returns an absolute path relative to the database.
func (n Names) Relative(p string) string {
	return strings.Trim(strings.TrimPrefix(p, n.Database), "/")
}

// With returns a copy of n with the queue root and the default consumer of d.
func (n Names) With(d Deployment) Names {
	n.Root = path.Join(n.Database, d.QueueRoot)
	n.Consumer = d.Consumer
	return n
}

// nameOf returns the name that q would have with the settings of n, or false if its topic is outside the queue root.
func (n Names) nameOf(q *Queue) (string, bool) {
	if snsentry.Is(q.Name) {
		return q.Name, true // the name does not depend on the settings
	}
	name, topic, _, err := n.Parse(n.Name(q.Topic) + "@" + q.Consumer)
	return name, err == nil && topic == q.Topic
}

// deploy applies a record that sets the queue root and default consumer. The first such record wins. A later one takes
// effect only if its Replaces field matches the current settings. Its ARNSettings and Enforcement apply in any case.
func (s *state) deploy(r *Record) (Outcome, []Change) {
	s.arns = cmp.Or(r.ARNSettings, s.arns)
	if settings := r.Enforcement.Settings; settings != "" && settings != s.enforcement.Settings {
		s.enforcement = Enforcement{Settings: settings, Since: r.written}
	}

	to := s.names.With(*r.Deployment)
	switch {
	case s.deployment == nil:
		s.misread = s.misread || to != s.assumed
		s.deployment = r.Deployment
		s.names = to
		s.assumed = to
		return Outcome{Verdict: Applied}, nil
	case r.Replaces == nil || *r.Replaces != *s.deployment:
		return Outcome{Verdict: Exists}, nil
	case s.obstacle(to) != nil:
		return Outcome{Verdict: Busy}, nil
	case *r.Deployment == *s.deployment:
		s.level = max(s.level, r.Protocol)
		return Outcome{Verdict: Applied}, nil
	}
	// Only the queue names change. Every queue keeps its topic, its consumer and the state of its messages.
	renamed := Record{Deployment: r.Deployment, ARNSettings: s.arns, Enforcement: s.enforcement, Protocol: s.level, OwnTopics: s.storedOwnTopics()}
	add := func(list *[]storedQueue, f Orphan) {
		if name, ok := to.nameOf(&f.Queue); ok {
			q := stored(f.Entry)
			q.Name = name
			q.Since = f.Since
			q.Restore = f.Restore
			*list = append(*list, q)
		}
	}
	for _, name := range slices.Concat(s.sorted, s.sns) {
		add(&renamed.Queues, Orphan{Entry: s.queues[name]})
	}
	for _, e := range s.deleting {
		add(&renamed.Deleting, Orphan{Entry: e})
	}
	for _, f := range s.orphaned {
		add(&renamed.Orphaned, f)
	}
	return Outcome{Verdict: Applied}, s.restore(&renamed)
}

// obstacle returns why the queue root and default consumer cannot change to the given ones, or nil if they can.
func (s *state) obstacle(to Names) error {
	for _, queues := range []map[string]Entry{s.queues, s.deleting} {
		for _, name := range slices.Sorted(maps.Keys(queues)) {
			e := queues[name]
			if _, ok := to.nameOf(&e.Queue); !ok {
				return fmt.Errorf("queue %s has the topic %s, which is outside the new queue root %s; delete the queue first", name, e.Topic, to.Root)
			}
			if slices.ContainsFunc(s.tasks[name], func(t Task) bool { return t.Status.Active() }) {
				return fmt.Errorf("queue %s has an active move task; cancel it first", name)
			}
		}
	}
	return nil
}

// FormerConsumer was the default consumer for every server in earlier versions. It is still the
// default for the embedded server.
const FormerConsumer = api.DefaultConsumer
