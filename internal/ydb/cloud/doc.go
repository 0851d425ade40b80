// Package cloud gets access tokens from Yandex Cloud. It is separate from package ydb, so that a program that imports
// topicclient does not link the cloud's libraries.
//
// A client of the metadata service has one goroutine, which its method Stop ends.
package cloud
