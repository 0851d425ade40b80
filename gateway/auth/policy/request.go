package policy

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Request is an action on a resource, with the values of the condition keys. An empty field is an absent key.
type Request struct {
	Action   string // with its service, such as sqs:SendMessage; a batch counts as its single form
	Resource string // an ARN
	// Account and Region are those of the server, and so of every principal and resource.
	Account, Region string
	Time            time.Time
	Secure          bool // the request arrived over TLS

	// PrincipalARN is the caller, and User is its name unless it is the account's root. Via is the
	// service that acts for the caller.
	PrincipalARN, User, Via string
	// SourceIP is invalid if the caller's address is unknown. A condition on it then cannot be evaluated.
	SourceIP netip.Addr
	// Service is set instead of PrincipalARN if the caller is a service such as SNS. SourceARN is the resource that it acts
	// for, such as a topic. A user's request has a SourceARN if it sets up a resource to act for that user later.
	Service, SourceARN string

	Protocol, Endpoint        string // parameters of a Subscribe request
	ResourceTags, RequestTags map[string]string
	TagKeys                   []string // tag keys that the request sets or removes

	Constants Constants
}

// values appends the values of a condition key to an empty slice. key is in lower case, and spelling is the same key
// as the policy has it.
//
// The case of a tag's name does not matter, unless several tags differ only in case. As at AWS, just one of them then
// counts: the one that is spelled as in the policy, or else the first in byte order.
func (r *Request) values(key, spelling string, to []string) []string {
	if key == "aws:tagkeys" {
		return r.TagKeys
	}
	if values := r.Constants.of(key, r); values != nil {
		return values
	}
	tags := r.ResourceTags
	prefix, _, isTag := strings.Cut(key, "/")
	switch {
	case !isTag:
		if value := r.value(key); value != "" {
			return append(to, value)
		}
		return nil
	case prefix == "aws:requesttag":
		tags = r.RequestTags
	case prefix != "aws:resourcetag":
		return nil
	}

	_, tag, _ := strings.Cut(spelling, "/")
	if value, found := tags[tag]; found {
		return append(to, value)
	}
	first := ""
	for name := range tags {
		if strings.EqualFold(name, tag) && (first == "" || name < first) {
			first = name
		}
	}
	if first == "" {
		return nil
	}
	return append(to, tags[first])
}

// value returns the value of a single-valued key, or "".
func (r *Request) value(key string) string {
	byService := r.Service != ""
	switch key {
	case "aws:sourcearn":
		return r.SourceARN
	case "aws:sourceaccount", "aws:sourceowner":
		// Only requests by a service have these keys. If users had aws:SourceOwner too, a topic's default policy
		// would grant access to every access key.
		return when(byService, r.Account)
	case "aws:sourceip":
		return when(r.SourceIP.IsValid(), r.SourceIP.String())
	case "aws:principalarn":
		return r.PrincipalARN
	case "aws:principalaccount":
		return when(!byService, r.Account)
	case "aws:principaltype":
		return when(r.User != "", "User") + when(r.User == "" && !byService, "Account")
	case "aws:username":
		return r.User
	case "aws:userid":
		return r.User + when(r.User == "" && !byService, r.Account)
	case "aws:principalisawsservice":
		return strconv.FormatBool(byService)
	case "aws:principalservicename", "aws:principalservicenameslist":
		return r.Service
	case "aws:viaawsservice":
		return strconv.FormatBool(r.Via != "")
	case "aws:calledvia", "aws:calledviafirst", "aws:calledvialast":
		return r.Via
	case "aws:securetransport":
		return strconv.FormatBool(r.Secure)
	case "aws:currenttime":
		return r.Time.UTC().Format(time.RFC3339)
	case "aws:epochtime":
		return strconv.FormatInt(r.Time.Unix(), 10)
	case "aws:resourceaccount":
		return r.Account
	case "aws:requestedregion":
		return r.Region
	case "sns:protocol":
		return r.Protocol
	case "sns:endpoint":
		return r.Endpoint
	}
	return ""
}

// isBuiltIn reports whether a lower-case condition key gets its value from each request, rather than from the configuration.
func isBuiltIn(key string) bool {
	const set = "set"
	_, tag, _ := strings.Cut(key, "/")
	tags := map[string]string{tag: set}
	byCaller := Request{
		Account: set, Region: set, PrincipalARN: set, User: set, Via: set, SourceIP: netip.IPv6Loopback(),
		Protocol: set, Endpoint: set, ResourceTags: tags, RequestTags: tags, TagKeys: []string{set},
	}
	byService := Request{Account: set, Service: set, SourceARN: set}
	return len(byCaller.values(key, key, nil)) > 0 || len(byService.values(key, key, nil)) > 0
}

// holdsARN reports whether a condition key's value is an ARN in canonical spelling. key must be in lower case.
func holdsARN(key string) bool {
	return key == "aws:sourcearn" || key == "aws:principalarn" || key == "sns:endpoint"
}

func when(present bool, value string) string {
	if present {
		return value
	}
	return ""
}
