package migrate

import (
	"maps"
	"strings"

	"sqsgate/gateway/api"
)

// SavedQueue is a queue of another sqsgate.
type SavedQueue struct {
	Name string
	Tags map[string]string
	// Effective has the values that GetQueueAttributes returns. It may lack the topic settings if none was set.
	Effective  map[string]string
	Definition *api.Definition
}

// AddSaved adds a queue of another sqsgate with the attributes that were set.
func (p *Plan) AddSaved(source SavedQueue) {
	p.defaultSuffix = "@" + source.Definition.DefaultConsumer

	q := p.admit(source.Name, source.Effective)
	if q == nil {
		return
	}
	q.Saved = &source

	// A value that equals the default stays, because setting it can have an effect on the topic.
	set := maps.Clone(source.Definition.Attributes)
	delete(set, api.AttrFifoQueue)
	p.fill(q, set, nil, source.Tags)

	if source.Definition.ExistingTopic {
		p.Notef("queue %q: it reads an existing topic or changefeed; if another application owns that, restore it before you apply the file", q.Name)
	}
}

// savedName returns the name under which another sqsgate lists the queue of an ARN.
func (p *Plan) savedName(arn string) string {
	return strings.TrimSuffix(nameOfARN(arn), p.defaultSuffix)
}

// savedARN returns an ARN from a redrive policy of another sqsgate. A declaration accepts any region, and another spelling
// would change the policy at the source. So the ARN stays, unless it names a database, a former account or the default consumer.
func (p *Plan) savedARN(arn string) string {
	name := p.savedName(arn)
	anyAccount := strings.HasPrefix(arn, "yrn:") && strings.HasSuffix(arn, ":"+name)
	if anyAccount || strings.HasSuffix(arn, ":"+p.sourceAccount+":"+name) {
		return arn
	}

	p.Notef("the ARN %.600q in a redrive policy is saved as %.600q", arn, p.arn(name))
	return p.arn(name)
}

// allowsSource reports whether the RedriveAllowPolicy of q accepts a new redrive policy of the named queue.
func (q *Queue) allowsSource(name string) bool {
	return api.RedriveAdmitsAny(q.Attributes[api.AttrRedriveAllowPolicy], func(arn string) bool { return nameOfARN(arn) == name })
}
