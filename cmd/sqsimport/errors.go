package main

import (
	"errors"
	"net/http"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"
)

// isTransient reports whether the source throttled a request or its credentials expired. Such a
// rejection says nothing about what the source has, so it must not leave anything out of an import.
func isTransient(err error) bool {
	response, ok := errors.AsType[*awshttp.ResponseError](err)
	if ok && response.HTTPStatusCode() == http.StatusTooManyRequests {
		return true
	}
	rejection, ok := errors.AsType[smithy.APIError](err)
	if !ok {
		return false
	}
	_, throttled := retry.DefaultThrottleErrorCodes[rejection.ErrorCode()]
	return throttled || slices.Contains([]string{"ExpiredToken", "ExpiredTokenException", "RequestExpired"}, rejection.ErrorCode())
}

// hasCode reports whether a server has responded with one of the error codes.
func hasCode(err error, codes ...string) bool {
	rejection, ok := errors.AsType[smithy.APIError](err)
	return ok && slices.Contains(codes, rejection.ErrorCode())
}
