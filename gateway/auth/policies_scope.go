package auth

import (
	"fmt"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/broker"
)

// elasticMQRegion is the region in the ARNs of ElasticMQ, unless it is configured with another.
const elasticMQRegion = "elasticmq"

// ForeignARN explains why the region or account of a well-formed ARN is rejected. It returns "" if both are accepted.
func (p *Policies) ForeignARN(c *Request, text string) string {
	a, ok := broker.ParseARN(text)
	if !ok || (a.Yandex && !p.opts.StrictARNs) {
		return ""
	}
	return p.ForeignScope(c, a.Region, a.Account)
}

// ForeignScope explains why the region or the account of a queue's or a topic's ARN is rejected. It returns "" if
// both are accepted.
func (p *Policies) ForeignScope(c *Request, region, account string) string {
	switch {
	case account != p.opts.Account:
		return fmt.Sprintf("The ARN has the account %.64s, but this server's account is %s.", account, p.opts.Account)
	case region == p.opts.Region:
		return ""
	case p.opts.StrictARNs:
		return fmt.Sprintf("The ARN has the region %.64s, but this server accepts only %s.", region, p.opts.Region)
	case region == elasticMQRegion, c.principal().IsServer(), !c.isFromNobody() && region == sigv4.Region(c.HTTP):
		return ""
	}
	return fmt.Sprintf("The ARN has the region %.64s, which is neither this server's region, %s, nor the region that the request is signed for.", region, p.opts.Region)
}
