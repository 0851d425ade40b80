// Package testserver starts the topic server for the tests of other packages. Without a profile, that server is more
// lenient than any YDB cluster, so a test could pass on it and fail on a cluster. A test in internal/archtest
// therefore rejects calls of topicd.New that name no profile. Only tests import this package.
package testserver
