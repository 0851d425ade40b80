package gateway

import (
	"context"

	"sqsgate/gateway/wire"
)

// getCallerIdentity is the one action of STS that the SQS port serves. Terraform's AWS provider
// calls it before anything else.
const getCallerIdentity = "GetCallerIdentity"

// callerIdentity serves STS GetCallerIdentity. As at AWS it needs no permission. Without
// authentication the caller is the account's root user.
func (s *Server) callerIdentity(_ context.Context, c *call, _ *wire.Input, out *wire.Encoder) error {
	user, resource := s.opts.Account, "root"
	if c.caller != nil {
		user, resource = c.caller.Principal, "user/"+c.caller.Principal
	}
	out.CallerIdentity(s.opts.Account, "arn:aws:iam::"+s.opts.Account+":"+resource, user)
	return nil
}
