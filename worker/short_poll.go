package worker

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// shortPoll is an option for a receive with a polling time of one second. It changes that time to 0 in the request.
// The input cannot express 0: the SDK omits it, which selects the queue's default.
func shortPoll(o *sqs.Options) {
	o.APIOptions = append(o.APIOptions, func(s *middleware.Stack) error {
		return s.Build.Add(middleware.BuildMiddlewareFunc("sqsgate.ShortPoll", zeroWaitTime), middleware.Before)
	})
}

func zeroWaitTime(ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler) (middleware.BuildOutput, middleware.Metadata, error) {
	r, ok := in.Request.(*smithyhttp.Request)
	if !ok {
		return next.HandleBuild(ctx, in)
	}

	body, err := io.ReadAll(r.GetStream())
	if err != nil {
		return middleware.BuildOutput{}, middleware.Metadata{}, fmt.Errorf("reading the request: %w", err)
	}

	body = bytes.Replace(body, []byte(`"WaitTimeSeconds":1`), []byte(`"WaitTimeSeconds":0`), 1)
	in.Request, err = r.SetStream(bytes.NewReader(body))
	if err != nil {
		return middleware.BuildOutput{}, middleware.Metadata{}, fmt.Errorf("rewriting the request: %w", err)
	}
	return next.HandleBuild(ctx, in)
}
