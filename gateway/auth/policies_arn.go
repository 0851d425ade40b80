package auth

import (
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/sns"
)

// The server accepts several spellings of an ARN. Requests and policies are both converted to the spelling that the
// server itself uses, so that a client's choice of spelling cannot change a decision.

// The fields of an ARN.
const (
	arnPartition = iota + 1
	arnService
	arnRegion
	_ // the account, which has one spelling
	arnName
	arnFields
)

// queueARN returns the canonical ARN of a queue, whether or not name includes the default consumer.
func (p *Policies) queueARN(name string) string { return p.names.ARN(p.CanonicalName(name)) }

// CanonicalName removes the default consumer from a queue's name. It leaves a wildcard pattern unchanged, because the
// shortened pattern would match the queues of other consumers too.
func (p *Policies) CanonicalName(name string) string {
	if strings.ContainsAny(name, "*?$") {
		return name
	}
	return strings.TrimSuffix(name, "@"+p.opts.DefaultConsumer)
}

// canonicalEndpoint returns the canonical ARN of the queue that a Subscribe would deliver to. It returns
// any other endpoint unchanged.
func (p *Policies) canonicalEndpoint(endpoint string) string {
	if name := p.names.NameOfARN(endpoint); name != "" {
		return p.queueARN(name)
	}
	return endpoint
}

// canonicalARN converts an ARN in a policy to the server's own spelling. The ARN may have wildcards and variables, and
// May lack its last fields. Any other text is returned unchanged.
func (p *Policies) canonicalARN(text string) string {
	if a, ok := broker.ParseARN(text); ok && a.Yandex {
		if !p.opts.StrictARNs {
			return p.canonicalEndpoint(text)
		}
		text = "arn:aws:sqs:" + a.Region + ":" + a.Account + ":" + p.names.NameOfARN(text)
	}
	fields := strings.SplitN(text, ":", arnFields)
	if fields[0] != "arn" || len(fields) <= arnService {
		return text
	}
	// In an incomplete ARN, a wildcard stands for several fields, so the position of the later fields is unknown.
	complete := len(fields) == arnFields && !strings.Contains(strings.Join(fields[:arnName], ":"), "${")
	service := fields[arnService]
	regional := service == api.Service || service == sns.Service || (complete && strings.ContainsAny(service, "*?"))
	fields[arnPartition] = ignoredField(fields[arnPartition], "aws", complete)
	if regional && len(fields) > arnRegion && !p.opts.StrictARNs {
		fields[arnRegion] = ignoredField(fields[arnRegion], p.opts.Region, complete)
	}
	if complete && service == api.Service {
		fields[arnName] = p.CanonicalName(fields[arnName])
	}
	return strings.Join(fields, ":")
}

// ignoredField normalizes an ARN field that the server ignores, such as the region, to the server's own value. A
// wildcard remains a wildcard, because an operator such as StringEquals must still not match it.
func ignoredField(field, own string, complete bool) string {
	hasWildcard := strings.ContainsAny(field, "*?")
	switch {
	case field == "" || strings.Contains(field, "${"):
		return field
	case !hasWildcard:
		return own
	case complete || strings.HasSuffix(field, "*"):
		return "*"
	}
	return field
}
