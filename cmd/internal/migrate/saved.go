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
	Effective map[string]string
	// Definition is nil if the source's release does not report one.
	Definition *api.Definition
}

// AddSaved adds a queue of another sqsgate with the attributes that were set.
func (p *Plan) AddSaved(source SavedQueue) {
	if source.Definition != nil && source.Definition.DefaultConsumer != "" {
		p.defaultSuffix = "@" + source.Definition.DefaultConsumer
	}

	q := p.admit(source.Name, source.Effective)
	if q == nil {
		return
	}
	q.Saved = &source

	if source.Definition == nil {
		p.fill(q, p.inferAttributes(source), nil, source.Tags)
		return
	}

	// A value that equals the default stays, because setting it can have an effect on the topic.
	set := maps.Clone(source.Definition.Attributes)
	delete(set, api.AttrFifoQueue)
	p.fill(q, set, nil, source.Tags)
	p.checkScope(q, source.Definition.DeduplicationScope)

	if source.Definition.ExistingTopic {
		p.Notef("queue %q: it reads an existing topic or changefeed; if another application owns that, restore it before you apply the file", q.Name)
	}
}

// inferAttributes returns the attributes that must have been set, and notes those that may have been.
func (p *Plan) inferAttributes(source SavedQueue) map[string]string {
	set := withoutImplied(source.Effective)
	if group := source.Effective[api.AttrDefaultGroup]; group != "" && IsReceiveOnly(source.Name, source.Effective) {
		set[api.AttrDefaultGroup] = group // Such a queue has another default.
	}

	var unknown []string
	for _, key := range api.TopicSettingNames() {
		if set[key] != "" {
			unknown = append(unknown, key+"="+set[key])
		}
		delete(set, key)
	}
	if len(unknown) > 0 {
		p.Notef("queue %q: the source's release does not say which of these values were set, so add those that you need: %.400q",
			source.Name, strings.Join(unknown, " "))
	}

	if api.QueueInt(set, api.AttrShards) > 1 && IsFIFO(source.Name, source.Effective) {
		set[api.AttrDeduplicationScope] = api.ScopeMessageGroup // It was created so, whatever it reports now.
	}
	return set
}

// checkScope saves the DeduplicationScope messageGroup if the source uses it although it reports another one. The
// reported scope would drop messages that the source accepts.
func (p *Plan) checkScope(q *Queue, used string) {
	reported := api.QueueValue(q.Attributes, api.AttrDeduplicationScope)
	if used != api.ScopeMessageGroup || used == reported {
		return
	}

	q.Attributes[api.AttrDeduplicationScope] = used
	p.Notef("queue %q: its DeduplicationScope is saved as %s instead of %s, because the source uses that", q.Name, used, reported)
}

// savedName returns the name under which another sqsgate lists the queue of an ARN.
func (p *Plan) savedName(arn string) string {
	return strings.TrimSuffix(nameOfARN(arn), p.defaultSuffix)
}

// mayNameDefaultConsumer reports whether an ARN may be another name of an imported queue, as far as a source shows that
// does not report its default consumer.
func (p *Plan) mayNameDefaultConsumer(arn string) bool {
	topic, consumer := api.SplitName(nameOfARN(arn))
	return p.FromSqsgate && p.defaultSuffix == "" && consumer != "" && p.Find(topic) != nil
}

// missingf adds the loss of something that names the ARN of a queue that the plan lacks.
func (p *Plan) missingf(arn, format string, args ...any) {
	if p.mayNameDefaultConsumer(arn) {
		p.Unreadf(format+"; if the name ends in the source's default consumer, add this to the file without that ending", args...)
		return
	}
	p.Lossf(format, args...)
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
