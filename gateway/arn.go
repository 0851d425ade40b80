package gateway

import (
	"fmt"
	"strings"

	"sqsgate/gateway/sigv4"
)

// elasticMQRegion is the region in the ARNs of ElasticMQ, unless it is configured with another.
const elasticMQRegion = "elasticmq"

// queueARN is a parsed arn:PARTITION:sqs:REGION:ACCOUNT:NAME, or Yandex Message Queue's
// yrn:yc:ymq:REGION:FOLDER:NAME.
type queueARN struct {
	region, account, name string
	yandex                bool
}

func parseARN(text string) (queueARN, bool) {
	const fields = 6
	f := strings.SplitN(text, ":", fields)
	if len(f) < fields || f[5] == "" {
		return queueARN{}, false
	}
	a := queueARN{region: f[3], account: f[4], name: f[5], yandex: f[0] == "yrn" && f[2] == "ymq"}
	return a, a.yandex || f[0] == "arn" && f[2] == "sqs"
}

// arn returns the ARN that this server gives a queue.
func (o *Options) arn(name string) string {
	return "arn:aws:sqs:" + o.Region + ":" + o.Account + ":" + name
}

// nameOfARN returns the queue name in an ARN of any region and account, or "" if the text is not
// a queue's ARN. ARNs from clients go through foreignARN first.
func (o *Options) nameOfARN(text string) string {
	a, ok := parseARN(text)
	if !ok {
		return ""
	}
	if rest, ok := strings.CutPrefix(a.name, "/v1/"); ok && a.yandex { // YDB's own SQS
		name, _ := o.nativeName(rest)
		return name
	}
	return a.name
}

// foreignARN explains why the region or account of a well-formed ARN is rejected. It returns ""
// if both are accepted. The call is nil for a declared queue.
func (o *Options) foreignARN(c *call, text string) string {
	a, ok := parseARN(text)
	if !ok || a.yandex && !o.StrictARNs {
		return ""
	}
	return o.foreignScope(c, a.region, a.account)
}

// foreignScope is foreignARN for the region and the account of a queue's or a topic's ARN.
func (o *Options) foreignScope(c *call, region, account string) string {
	switch {
	case account != o.Account:
		return fmt.Sprintf("The ARN has the account %.64s, but this server's account is %s.", account, o.Account)
	case region == o.Region:
		return ""
	case o.StrictARNs:
		return fmt.Sprintf("The ARN has the region %.64s, but this server accepts only %s.", region, o.Region)
	case region == elasticMQRegion, c == nil, region == sigv4.Region(c.request):
		return ""
	}
	return fmt.Sprintf("The ARN has the region %.64s, which is neither this server's region, %s, nor the region that the request is signed for.", region, o.Region)
}
