// Package faults tests the gateway while YDB fails or restricts it. Failed calls, outages, schema quotas, revoked
// permissions, clock skew and the differences between YDB versions belong here.
package faults
