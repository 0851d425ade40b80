package gateway

import (
	"cmp"
	"context"

	"sqsgate/gateway/request"
	"sqsgate/gateway/wire"
)

// getCallerIdentity is the one action of STS that the SQS port serves. Terraform's AWS provider
// calls it before anything else.
const getCallerIdentity = "GetCallerIdentity"

// callerIdentity serves STS GetCallerIdentity. As at AWS it needs no permission. Without
// authentication the caller is the account's root user.
func (s *Server) callerIdentity(_ context.Context, c *request.Call, _ *wire.Input, out *wire.Encoder) error {
	out.CallerIdentity(s.opts.Account, s.guard.CallerARN(c.Auth()), cmp.Or(c.Sender(), s.opts.Account))
	return nil
}
