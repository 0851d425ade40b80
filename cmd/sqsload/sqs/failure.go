package sqs

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
)

// errResponse means that the server's response could not be parsed.
var errResponse = errors.New("malformed response")

// Failure is an error response from the server.
type Failure struct {
	Status  int    // HTTP status; 0 for an entry of a batch
	Code    string // without namespace, "QueueDoesNotExist"
	Message string
}

func (f *Failure) Error() string {
	return fmt.Sprintf("%s (status %d): %s", f.Code, f.Status, f.Message)
}

// Code returns the name under which reports count an error: the server's code, "timeout", "malformed
// answer" or "connection". These are keys in JSON reports and must not change.
func Code(err error) string {
	rejected, isRejected := errors.AsType[*Failure](err)
	network, isNetwork := errors.AsType[net.Error](err)
	switch {
	case isRejected:
		return rejected.Code
	case errors.Is(err, errResponse):
		return "malformed answer"
	case errors.Is(err, os.ErrDeadlineExceeded), isNetwork && network.Timeout():
		return "timeout"
	default:
		return "connection"
	}
}

// failure parses an error response. The body may have any format, because it may come from a proxy.
func failure(status int, queryError string, response []byte) *Failure {
	f := &Failure{Status: status}
	in := scanner{data: response}
	in.object(func(key []byte) {
		switch string(key) {
		case "__type":
			f.Code = string(in.text())
		case "message", "Message":
			f.Message = string(in.text())
		default:
			in.skip()
		}
	})
	if in.failed {
		f.Code = ""
		text := bytes.ToValidUTF8(response[:min(len(response), 200)], nil)
		f.Message = string(bytes.TrimSpace(text))
	}
	if _, code, found := strings.CutLast(f.Code, "#"); found {
		f.Code = code
	}
	if f.Code == "" {
		f.Code, _, _ = strings.Cut(queryError, ";")
	}
	if f.Code == "" {
		f.Code = fmt.Sprintf("HTTP %d", status)
	}
	return f
}
