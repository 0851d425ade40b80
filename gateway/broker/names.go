package broker

import (
	"cmp"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// Names converts between queue names, ARNs and topics. Database is an absolute path, and QueueRoot is relative to it.
type Names struct {
	Database, QueueRoot, DefaultConsumer string
	Region, Account                      string
}

// QueueARN is a parsed arn:PARTITION:sqs:REGION:ACCOUNT:NAME, or Yandex Message Queue's
// yrn:yc:ymq:REGION:FOLDER:NAME. The prefix yrn:ya:sqs of a self-hosted YDB counts as Yandex's.
type QueueARN struct {
	Region, Account, name string
	Yandex                bool
}

// ParseARN returns false if text is not the ARN of a queue.
func ParseARN(text string) (QueueARN, bool) {
	const fields = 6
	f := strings.SplitN(api.CloudARN(text), ":", fields)
	if len(f) < fields || f[5] == "" {
		return QueueARN{}, false
	}
	a := QueueARN{Region: f[3], Account: f[4], name: f[5], Yandex: f[0] == "yrn" && f[2] == "ymq"}
	return a, a.Yandex || f[0] == "arn" && f[2] == "sqs"
}

// ARN returns the ARN that this server gives a queue.
func (n *Names) ARN(name string) string {
	return "arn:aws:sqs:" + n.Region + ":" + n.Account + ":" + name
}

// NameOfARN returns the canonical queue name in an ARN of any region and account, or "" if the text is not
// a queue's ARN. The caller checks the region and the account of a client's ARN.
func (n *Names) NameOfARN(text string) string {
	a, ok := ParseARN(text)
	if !ok {
		return ""
	}
	if a.Yandex && strings.HasPrefix(a.name, api.NativePathPrefix) { // YDB's own SQS
		name, _ := n.NativeName(a.name)
		return name
	}
	return n.canonical(a.name)
}

// canonical shortens the queue name "topic@consumer" to "topic" if the consumer is the default one. An invalid name
// stays invalid.
func (n *Names) canonical(name string) string {
	path, consumer, _ := strings.Cut(name, "@")
	if path != "" && consumer != "" && consumer == n.DefaultConsumer {
		return path
	}
	return name
}

// NativeName converts the path of a queue URL from YDB's built-in SQS API to a queue name. It returns false if the path
// is malformed, or if its topic is outside QueueRoot.
func (n *Names) NativeName(path string) (string, bool) {
	q, ok := api.ParseNativePath(path)
	if !ok {
		return "", false
	}

	topic := q.Topic
	if n.QueueRoot != "" {
		var below bool
		topic, below = strings.CutPrefix(topic, n.QueueRoot+"/")
		if !below {
			return "", false
		}
	}
	if q.Database != n.Database || topic == "" {
		return "", false
	}
	if q.Consumer != n.DefaultConsumer {
		topic += "@" + q.Consumer
	}
	return topic, true
}

// RedrivesTo returns a filter for the queues whose dead-letter queue is target.
func (n *Names) RedrivesTo(target string) func(catalog.Queue) bool {
	return func(q catalog.Queue) bool {
		text := q.Attributes[api.AttrRedrivePolicy]
		// Most queues have no policy or a different target, so avoid parsing them.
		if topic, _ := api.SplitName(target); !strings.Contains(text, topic) {
			return false
		}
		policy, err := api.ParseRedrive(text)
		return err == nil && n.NameOfARN(policy.TargetARN) == target
	}
}

// topicOf returns the topic and the consumer of a queue, which need not exist.
func (n *Names) topicOf(name string) (topic, consumer string) {
	topic, consumer = api.SplitName(name)
	path := strings.TrimRight(n.Database, "/") + "/"
	if n.QueueRoot != "" {
		path += n.QueueRoot + "/"
	}
	return path + topic, cmp.Or(consumer, n.DefaultConsumer)
}

// pathOf returns a topic's path relative to QueueRoot.
func (n *Names) pathOf(topic string) string {
	root, _ := n.topicOf("")
	return strings.TrimPrefix(topic, root)
}

// SameTopic reports whether two queues, which need not exist, are on one YDB topic.
func SameTopic(a, b string) bool {
	first, _ := api.SplitName(a)
	second, _ := api.SplitName(b)
	return first == second
}
