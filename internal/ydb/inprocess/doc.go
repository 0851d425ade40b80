// Package inprocess passes gRPC calls to services in the same process, without copying their messages. It is separate from
// package ydb, so that a program that imports topicclient does not link grpchan and its protobuf compiler.
package inprocess
