// Package ydbsettings translates the gateway's settings into the options of a connection to YDB. The cluster
// test uses it too, so that its clients connect exactly as the gateway does.
package ydbsettings
