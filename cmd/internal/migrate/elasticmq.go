package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/human"
)

// readElasticMQ translates an ElasticMQ file.
func readElasticMQ(text string) (*Plan, error) {
	root, notes, err := parseHOCON(text)
	if err != nil {
		return nil, fmt.Errorf("not an ElasticMQ configuration: %w", err)
	}
	p := &Plan{remarks: notes}
	aws := root.section("aws")
	p.SetLocation(aws.text("region"), cmp.Or(aws.text("accountId"), aws.text("account-id")))
	if aws.text("region") == "" {
		p.Notef("aws.region is not set: ARNs get the region %s instead of elasticmq", api.DefaultRegion)
	}
	queues := root.section("queues")
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		if keys := queues.section(name); keys != nil {
			p.addElasticMQ(name, keys)
		} else {
			p.Lossf("queue %q is left out: it is not a { ... } section", name)
		}
	}
	if len(queues) == 0 {
		p.Notef("the file has no queues in a queues { ... } section")
	}
	p.addElasticMQSettings(root)
	return p, nil
}

// addElasticMQSettings translates the server's settings, or notes that they are left out.
func (p *Plan) addElasticMQSettings(root object) {
	auto := root.section("auto-create-queues")
	p.AutoCreate = isTrue(auto.text("enabled"))
	if p.AutoCreate && len(auto.section("template")) > 0 {
		p.Lossf("auto-create-queues.template is left out: queues that are created on demand get the default attributes")
	}
	if strings.EqualFold(root.section("rest-sqs").text("sqs-limits"), "relaxed") {
		p.Notef("rest-sqs.sqs-limits is relaxed, but sqsgate applies the limits of SQS, and messages expire after MessageRetentionPeriod")
	}
	var other []string
	for _, key := range slices.Sorted(maps.Keys(root)) {
		switch {
		case key == "queues" || key == "auto-create-queues":
		case key == "aws":
			for _, inner := range root.section(key).keysExcept("region", "accountId", "account-id") {
				other = append(other, "aws."+inner)
			}
		case strings.HasSuffix(key, "-storage") && isTrue(root.section(key).text("enabled")):
			p.Notef("%q: what ElasticMQ has stored is not read; import the URL of the running server for that", key)
		default:
			other = append(other, key)
		}
	}
	if len(other) > 0 {
		p.Notef("the settings %q are left out; for addresses, see --listen and --public-url", other)
	}
}

func (p *Plan) addElasticMQ(name string, keys object) {
	switch fifo := isTrue(keys.text("fifo")); {
	case fifo && !api.IsFIFOName(name):
		p.Notef("queue %q: fifo is true, so it is named %q, as in ElasticMQ", name, name+".fifo")
		name += ".fifo"
	case !fifo && api.IsFIFOName(name):
		p.Notef("queue %q: fifo is not true, but its name makes it a FIFO queue", name)
	}
	attributes := map[string]string{}
	sources := map[string]string{} // the key that set each attribute
	tags := map[string]string{}
	// In this order, a key of ElasticMQ 1 overrides its hyphenated form, as it does in ElasticMQ 2.
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		set := func(attribute, value string) {
			attributes[attribute] = value
			sources[attribute] = key
		}
		switch key {
		case "created", "lastModified", "last-modified":
			// ElasticMQ writes these into its queues-storage file.
		case "contentBasedDeduplication", "content-based-deduplication":
			set(api.AttrContentBased, strconv.FormatBool(isTrue(keys.text(key))))
		case "defaultVisibilityTimeout", "default-visibility-timeout":
			set(api.AttrVisibilityTimeout, p.seconds(name, keys, key))
		case "delay":
			set(api.AttrDelaySeconds, p.seconds(name, keys, key))
		case "receiveMessageWait", "receive-message-wait":
			set(api.AttrWait, p.seconds(name, keys, key))
		case "message-retention-period":
			set(api.AttrRetention, p.seconds(name, keys, key))
		case "maximum-message-size":
			set(api.AttrMaximumMessageSize, byteCount(keys.text(key)))
		case "deadLettersQueue", "dead-letters-queue":
			set(api.AttrRedrivePolicy, p.deadLetters(name, key, keys.section(key)))
		case "tags":
			keys.section(key).flatten("", tags)
		case "copyTo", "copy-to", "moveTo", "move-to":
			if keys.text(key) != "" {
				p.Lossf("queue %q: %q is left out: sqsgate does not pass messages on to %q", name, key, keys.text(key))
			}
		default:
			if section := keys.section(key); section != nil {
				p.Notef("queue %q: %q is left out: ElasticMQ has no such section; %s", name, key, sectionAdvice(key, section))
			} else if key != "fifo" {
				p.Notef("queue %q: %q is left out: ElasticMQ has no such key", name, key)
			}
		}
	}
	p.add(name, attributes, sources, tags)
}

// sectionAdvice names the likely cause of an unknown section in a queue.
func sectionAdvice(key string, section object) string {
	hasCount := section.text("maxReceiveCount") != "" || section.text("max-receive-count") != ""
	if hasCount || regexp.MustCompile(`(?i)^dead.?letters?.?queue$`).MatchString(key) {
		return "the section for a dead-letter queue is spelled deadLettersQueue"
	}
	return "a queue name with a dot must be in quotes"
}

// deadLetters returns the redrive policy for the dead-letter section at a key of a queue.
func (p *Plan) deadLetters(queue, key string, section object) string {
	target := section.text("name")
	if target != "" && api.IsFIFOName(queue) && !api.IsFIFOName(target) {
		p.Notef("queue %q: %q names %q, but a FIFO queue needs a FIFO dead-letter queue; dead letters go to %q", queue, key, target, target+".fifo")
		target += ".fifo"
	}
	if unknown := section.keysExcept("name", "maxReceiveCount", "max-receive-count"); len(unknown) > 0 {
		p.Notef("queue %q: %q in %q are left out: ElasticMQ has no such keys", queue, unknown, key)
	}
	return RedrivePolicy(p.arn(target), cmp.Or(section.text("maxReceiveCount"), section.text("max-receive-count")))
}

func isTrue(text string) bool { return text == "true" || text == "yes" || text == "on" }

// seconds converts the duration at a key of a queue. A bare number is milliseconds in HOCON, and
// ElasticMQ rounds down. Other text is returned as it is, and Plan.add rejects it.
func (p *Plan) seconds(queue string, keys object, key string) string {
	text := keys.text(key)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "ms"
	}
	d, err := human.ParseDuration(text)
	if err != nil {
		return text
	}
	if d%time.Second != 0 {
		p.Notef("queue %q: %q is %v, which is rounded down to %d seconds, as in ElasticMQ", queue, key, d, d/time.Second)
	}
	return strconv.FormatInt(int64(d/time.Second), 10)
}

// byteCount converts a HOCON size, in which kB and MB are powers of 1000, and K, KiB, M and MiB are
// powers of 1024. Other text is returned as it is.
func byteCount(text string) string {
	m := regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?)\s*(.*?)(?:b|bytes?)?$`).FindStringSubmatch(strings.ToLower(text))
	if m == nil {
		return text
	}
	if len(m[2]) == 1 && !strings.HasSuffix(text, "B") {
		m[2] += "i"
	}
	unit, ok := map[string]float64{"": 1, "k": 1e3, "kilo": 1e3, "ki": 1 << 10, "kibi": 1 << 10, "m": 1e6, "mega": 1e6, "mi": 1 << 20, "mebi": 1 << 20}[m[2]]
	n, err := strconv.ParseFloat(m[1], 64)
	if !ok || err != nil {
		return text
	}
	return strconv.FormatFloat(n*unit, 'f', 0, 64)
}
