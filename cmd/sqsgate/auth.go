package main

import (
	"fmt"

	"sqsgate/config"
	"sqsgate/gateway"
	"sqsgate/gateway/sigv4"
)

// keyLimits are those of the keys that have some.
func keyLimits(keys config.Keys) map[string]gateway.KeyLimits {
	limits := make(map[string]gateway.KeyLimits)
	for _, k := range keys {
		if k.Limits != (config.KeyLimits{}) {
			limits[k.AccessKeyID] = gateway.KeyLimits{
				RequestsPerSecond: k.Limits.RequestsPerSecond, RequestBytes: int64(k.Limits.RequestBytes), Queues: k.Limits.Queues,
			}
		}
	}
	return limits
}

// verifier checks the callers' signatures; nil without authentication.
func (p *gatewayProcess) verifier() (*sigv4.Verifier, error) {
	if p.cfg.Auth.Mode != config.AuthSigV4 {
		return nil, nil
	}
	o := sigv4.Options{OtherServices: []string{"sts"}}
	if p.cfg.Auth.StrictRegion {
		o.Region = p.cfg.Region
	}
	for _, k := range p.cfg.Auth.Keys {
		o.Keys = append(o.Keys, sigv4.Key{
			AccessKeyID: k.AccessKeyID, Secret: string(k.Secret), Principal: k.Principal,
			Queues: k.Queues, Actions: k.Actions,
		})
	}
	v, err := sigv4.New(o)
	if err != nil {
		return nil, fmt.Errorf("access keys: %w", err)
	}
	return v, nil
}
