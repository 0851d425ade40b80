package main

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"

	"sqsgate/gateway/api"
)

// These patterns match the hosts of Amazon SQS. Other hosts in the same domains, such as those of load balancers, can
// lead to any server.
const (
	regionPattern = `(?P<region>[a-z0-9-]+)`
	amazonDomains = `amazonaws\.(?:com|com\.cn|eu)|api\.aws|api\.amazonwebservices\.(?:com\.cn|eu)|` +
		`c2s\.ic\.gov|sc2s\.sgov\.gov|cloud\.adc-e\.uk|csp\.hci\.ic\.gov|` +
		`api\.aws\.(?:ic\.gov|scloud|hci\.ic\.gov)|api\.cloud-aws\.adc-e\.uk`
	domainPattern = `(?P<domain>` + amazonDomains + `)`

	regionalHost = `^sqs(?P<fips>-fips)?\.` + regionPattern + `\.` + domainPattern + `$`
	vpcHost      = `^vpce-[a-z0-9-]+\.sqs(?P<fips>-fips)?\.` + regionPattern + `\.vpce\.` + domainPattern + `$`
	legacyHost   = `^(?:` + regionPattern + `\.)?queue\.` + domainPattern + `$`
)

// parseAmazon returns the region of one of Amazon's SQS hosts and the address of its SNS, or "" for any other address.
// The name of a VPC endpoint says nothing about that of SNS, so the result then has the regional host.
func parseAmazon(address string) (snsURL, region string) {
	u, err := url.Parse(address)
	if err != nil {
		return "", ""
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")

	for _, pattern := range []string{regionalHost, vpcHost, legacyHost} {
		hosts := regexp.MustCompile(pattern)
		if !hosts.MatchString(host) {
			continue
		}

		region = cmp.Or(hosts.ReplaceAllString(host, "${region}"), api.DefaultRegion)
		snsURL = u.Scheme + "://" + hosts.ReplaceAllString(host, "sns${fips}."+region+".${domain}")
		if port := u.Port(); port != "" {
			snsURL += ":" + port
		}
		return snsURL, region
	}
	return "", ""
}

// isAmazon reports whether the endpoint is Amazon SQS.
func (e *endpoint) isAmazon() bool {
	_, region := parseAmazon(*e.Options().BaseEndpoint)
	return region != ""
}

// snsAddress returns the address of SNS for that of SQS. Amazon has a host for each service, and
// other servers have one for both.
func snsAddress(address string) string {
	snsURL, _ := parseAmazon(address)
	return cmp.Or(snsURL, address)
}
