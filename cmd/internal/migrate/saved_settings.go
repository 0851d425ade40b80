package migrate

import (
	"cmp"
	"slices"
	"strings"

	"sqsgate/gateway/api"
)

// reconcileTopics makes the saved queues of each YDB topic fit together, so that they can be created in their order.
// Their attributes were set over time, by several queues, and beside other applications.
func (p *Plan) reconcileTopics() {
	var topics []string
	queuesOf := make(map[string][]*Queue)
	for _, q := range p.Queues {
		topic, _ := api.SplitName(q.Name)
		if queuesOf[topic] == nil {
			topics = append(topics, topic)
		}
		queuesOf[topic] = append(queuesOf[topic], q)
	}

	p.Queues = nil
	for _, topic := range topics {
		queues := queuesOf[topic]
		p.noteUnsetSettings(topic, queues)
		for _, q := range queues {
			p.dropOutdatedSettings(q, len(queues) > 1)
			p.dropUnshardableSettings(q)
		}
		p.Queues = append(p.Queues, p.creatorFirst(topic, queues)...)
	}
}

// noteUnsetSettings lists the settings of the deployment's own topic that none of its queues has set, if they may come
// from a deleted queue. Most defaults depend on the server, so only two signs count: the queue with the topic's
// name is gone, or no queue explains the minimum of partitions.
func (p *Plan) noteUnsetSettings(topic string, queues []*Queue) {
	saved := queues[0].Saved
	if saved == nil || saved.Definition.ExistingTopic {
		return
	}

	minimum := api.QueueInt(saved.Effective, api.AttrMinActivePartitions)
	named := slices.ContainsFunc(queues, func(q *Queue) bool { return q.Name == topic })
	explained := slices.ContainsFunc(queues, func(q *Queue) bool {
		return q.Attributes[api.AttrMinActivePartitions] != "" || q.shards() >= minimum
	})
	if named && explained {
		return
	}

	var unset []string
	for _, key := range api.TopicSettingNames() {
		isSet := slices.ContainsFunc(queues, func(q *Queue) bool { return q.Attributes[key] != "" })
		if !isSet && saved.Effective[key] != "" {
			unset = append(unset, key+"="+saved.Effective[key])
		}
	}
	if len(unset) > 0 {
		p.Notef("the YDB topic %q has values that none of its queues has set, so add those that you need: %.400q", topic, strings.Join(unset, " "))
	}
}

// dropOutdatedSettings handles the settings that q has set, but that its topic no longer has. They must not undo
// the change of another queue or application. shared means that the topic has other queues.
func (p *Plan) dropOutdatedSettings(q *Queue, shared bool) {
	if q.Saved == nil {
		return
	}

	existing := q.Saved.Definition.ExistingTopic
	for _, key := range api.TopicSettingNames() {
		set, effective := q.Attributes[key], q.Saved.Effective[key]
		switch {
		case set == "" || set == effective:
		case key == api.AttrTopicRetention && !existing: // The gateway gives its topic the longest period that is needed.
		case existing || shared:
			delete(q.Attributes, key)
			p.Notef("queue %q: %s = %s is left out: its topic has other users, and now has the value %.64q", q.Name, key, set, effective)
		default:
			p.Notef("queue %q: %s is saved as it was set, %s, but its topic now has the value %.64q", q.Name, key, set, effective)
		}
	}
}

// reconcileYdbTopic removes the settings of an SNS topic that could undo another user's change of its YdbTopic, which is at
// path. SNS reports only what was set, so the current values are known only from a queue of that topic.
func (p *Plan) reconcileYdbTopic(name, path string, attributes map[string]string) {
	if p.Find(path) == nil {
		p.Notef("topic %q: restore its YdbTopic %q, with the consumers of other applications, before you apply the file", name, path)
	}

	var effective map[string]string
	own := false
	for _, q := range p.Queues {
		if topic, _ := api.SplitName(q.Name); topic == path && q.Saved != nil {
			effective = q.Saved.Effective
			own = !q.Saved.Definition.ExistingTopic
		}
	}

	for _, key := range api.TopicSettingNames() {
		switch set := attributes[key]; {
		case set == "" || set == effective[key]:
		case key == api.AttrTopicRetention && own: // The gateway gives its topic the longest period that is needed.
		case effective != nil && effective[api.AttrMinActivePartitions] == "":
			delete(attributes, key)
			p.Unreadf("topic %q: %s = %s is left out: the source cannot report the current settings of its YdbTopic", name, key, set)
		default:
			delete(attributes, key)
			p.Notef("topic %q: %s = %s is left out: its YdbTopic has other users, who may have changed the value", name, key, set)
		}
	}
}

// dropUnshardableSettings removes the numbers of partitions that a sharded queue accepts only after its creation.
func (p *Plan) dropUnshardableSettings(q *Queue) {
	for _, key := range []string{api.AttrMinActivePartitions, api.AttrMaxActivePartitions} {
		alone := map[string]string{api.AttrShards: q.Attributes[api.AttrShards], key: q.Attributes[key]}
		if api.CheckNewShards(alone, false) != nil {
			delete(q.Attributes, key)
			p.Lossf("queue %q: %s = %s is left out: a queue with %d shards cannot start with it, so set it with SetQueueAttributes",
				q.Name, key, alone[key], q.shards())
		}
	}
}

// creatorFirst orders the queues of a topic. The first one creates the topic, whose partitions must suit the shards of all.
func (p *Plan) creatorFirst(topic string, queues []*Queue) []*Queue {
	for i, creator := range queues {
		partitions := cmp.Or(api.QueueInt(creator.Attributes, api.AttrMinActivePartitions), creator.shards())
		if !slices.ContainsFunc(queues, func(q *Queue) bool { return partitions%q.shards() != 0 }) {
			return slices.Concat(queues[i:i+1], queues[:i], queues[i+1:])
		}
	}

	p.Notef("the YDB topic %q must exist before you apply the file, with a number of partitions that is a multiple of each of its queues' YdbShards", topic)
	return queues
}

func (q *Queue) shards() int64 { return api.QueueInt(q.Attributes, api.AttrShards) }
