package migrate

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"sqsgate/gateway/api"
)

// MovePolicy returns the Policy of one of the plan's queues for a server on which that queue has the ARN
// target. The plan's account becomes that server's in resources, principals and conditions, and so does
// the region of its queues and topics. All other text stays as it is.
func (p *Plan) MovePolicy(policy, target string) string {
	fields := strings.Split(target, ":")
	if len(fields) != 6 {
		return policy
	}
	region, account := fields[3], fields[4]
	oldRegion := cmp.Or(p.Region, api.DefaultRegion)
	oldAccount := cmp.Or(p.Account, api.DefaultAccount)
	stringOrNumber := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[0-9]+`)
	return stringOrNumber.ReplaceAllStringFunc(policy, func(token string) string {
		if account != oldAccount && strings.Trim(token, `"`) == oldAccount {
			return strconv.Quote(account) // a JSON number cannot begin with a zero
		}
		token = strings.ReplaceAll(token, ":"+oldAccount+":", ":"+account+":")
		token = strings.ReplaceAll(token, ":sqs:"+oldRegion+":", ":sqs:"+region+":")
		return strings.ReplaceAll(token, ":sns:"+oldRegion+":", ":sns:"+region+":")
	})
}
