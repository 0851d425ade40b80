// Package testcluster connects the clients of the cluster test to a YDB cluster. They take their credentials
// and TLS files from the gateway's own SQSGATE_YDB_* variables.
package testcluster
