// Package tracing exports OpenTelemetry traces of SQS requests over OTLP/HTTP. It is the only
// package that imports OpenTelemetry, and it sets none of that library's globals.
//
// Create a [Tracer] with [New]. Call [Begin] when a request arrives, and [Tracer.Finish] when it has ended.
//
// A Request collects timestamps and message contexts while a request runs. Tracer.Finish turns it
// into spans afterwards, because the sampling decision depends on the messages: a receive is traced
// if it delivers a message whose send was traced.
//
// A Tracer owns one goroutine, which exports batches, and Close joins it. Requests never wait for
// that goroutine: when the export queue is full, all spans of a request are dropped together.
package tracing
