package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"sqsgate/config"
	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/internal/human"
)

// keysCommand manages the file of --auth-keys-file. Running gateways pick up its changes.
type keysCommand struct {
	Add    keysAddCommand    `cmd:"" help:"Generate an access key, add it to the file and print it. The file is created if it does not exist."`
	List   keysListCommand   `cmd:"" help:"List the access keys without their secrets."`
	Revoke keysRevokeCommand `cmd:"" help:"Remove an access key from the file."`
}

// keysFileFlag has the name of the server's flag, so that the same variable sets both.
type keysFileFlag struct {
	File string `name:"auth-keys-file" aliases:"file" short:"f" required:"" placeholder:"FILE" help:"Keys file."`
}

// keysAddCommand does not split its lists at commas: that would turn --queue="$UNSET" into no
// restriction at all.
type keysAddCommand struct {
	keysFileFlag
	ID                string       `name:"id" help:"Access key ID. Default: a random one."`
	Principal         string       `name:"principal" help:"Name of the key's holder in logs and in SenderId. Default: the ID."`
	Queues            []string     `name:"queue" sep:"none" placeholder:"NAME" help:"Allow this queue and its NAME@consumer queues; repeatable. A value that ends in * - _ . / or @ is a prefix. Default: all queues, or none with --topic."`
	Topics            []string     `name:"topic" sep:"none" placeholder:"NAME" help:"Allow this SNS topic; repeatable. Prefixes are written as for --queue. Default: all topics, or none with --queue."`
	Actions           []string     `name:"action" sep:"none" placeholder:"ACTION" help:"Allow this action, such as SendMessage or sns:Publish; repeatable. Default: all actions."`
	RequestsPerSecond int          `name:"requests-per-second" placeholder:"N" help:"Request rate limit. Default: none."`
	RequestBytes      config.Bytes `name:"request-bytes" placeholder:"SIZE" help:"Limit on the total size of request bodies in flight. Default: none."`
	MaxQueues         int          `name:"max-queues" placeholder:"N" help:"Reject CreateQueue once this many allowed queues exist. Default: no limit."`
	AllowMoreRights   bool         `name:"allow-more-rights" help:"Add the key even if it allows more than the other keys of its principal, or has higher limits."`
}

// Run adds a key and prints it in the form of an environment file.
func (c *keysAddCommand) Run(ctx context.Context, p *process) error {
	key := config.Key{
		AccessKeyID: cmp.Or(c.ID, "AKIA"+rand.Text()[:16]), Secret: config.Secret((rand.Text() + rand.Text())[:40]),
		Principal: c.Principal, Queues: nameRules(c.Queues), Topics: nameRules(c.Topics), Actions: c.Actions,
		Limits: config.KeyLimits{RequestsPerSecond: c.RequestsPerSecond, RequestBytes: c.RequestBytes, Queues: c.MaxQueues},
	}
	if key.Topics == nil && slices.Contains(key.Queues, "*") {
		allowAllQueues(&key)
	}

	var earlier config.Keys
	err := editKeysFile(ctx, c.File, openOrNewKeysFile, func(f *config.KeysFile) error {
		earlier = f.Keys()
		if err := f.Add(key); err != nil || c.AllowMoreRights {
			return err
		}
		return rejectMoreRights(key, earlier)
	})
	if err != nil {
		return err
	}

	if _, err := fmt.Fprintf(p.stdout, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", key.AccessKeyID, string(key.Secret)); err != nil {
		return fmt.Errorf("key %s was added but could not be printed; revoke it: %w", key.AccessKeyID, err)
	}
	_, _ = fmt.Fprintf(p.stderr, "Added %s (%s). The secret is not shown again.\n", key.AccessKeyID, describeKey(key)) // only a hint

	// A warning can name the key by its position in the file, so check the whole list and skip the earlier keys' warnings.
	warnings := append(earlier, key).Warnings()
	for _, text := range warnings[len(earlier.Warnings()):] {
		p.warn(text)
	}
	return nil
}

// nameRules converts the values of --queue or --topic to the items of a keys file.
func nameRules(values []string) (rules []string) {
	for _, value := range values {
		if api.NameRule(value).IsBare() {
			value = api.ExactMark + value
		}
		rules = append(rules, value)
	}
	return rules
}

// allowAllQueues rewrites a key that has the queue "*" and no topics. In the file, "*" is a wildcard only beside topics,
// so the key's actions must keep it from the topics instead. A key with an SNS action is left for validation to reject.
func allowAllQueues(key *config.Key) {
	if slices.ContainsFunc(key.Actions, func(action string) bool { return strings.HasPrefix(action, sns.ActionPrefix) }) {
		return
	}

	key.Queues = nil
	if key.Actions == nil {
		key.Actions = config.Actions()
	}
}

// rejectMoreRights returns an error if a new key allows something that none of its principal's earlier keys does.
func rejectMoreRights(key config.Key, earlier config.Keys) error {
	others := slices.DeleteFunc(slices.Clone(earlier), func(other config.Key) bool { return other.Holder() != key.Holder() })
	if len(others) == 0 || others.Cover(key) {
		return nil
	}

	var described []string
	for _, other := range others {
		described = append(described, fmt.Sprintf("%s (%s, limits %s)", other.AccessKeyID, describeKey(other), describeLimits(other.Limits)))
	}
	return fmt.Errorf("the new key would have more rights than its principal's other keys: %s; give it the same restrictions, or pass --allow-more-rights",
		strings.Join(described, " and "))
}

type keysListCommand struct{ keysFileFlag }

// Run prints the keys as a table.
func (c *keysListCommand) Run(p *process) error {
	file, err := config.OpenKeysFile(c.File)
	if err != nil {
		return fmt.Errorf("%s: %w", c.File, err)
	}
	out := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(out, "ACCESS KEY ID\tPRINCIPAL\tQUEUES\tACTIONS\tLIMITS\tTOPICS") // Flush returns the error
	for _, k := range file.Keys() {
		_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\t%s\n", k.AccessKeyID, k.Holder(),
			describeNames(k, k.Queues), listOrAll(k.Actions), describeLimits(k.Limits), describeNames(k, k.Topics))
	}
	return out.Flush()
}

type keysRevokeCommand struct {
	keysFileFlag
	ID string `arg:"" name:"id" help:"Access key ID."`
}

// Run removes a key.
func (c *keysRevokeCommand) Run(ctx context.Context, p *process) error {
	err := editKeysFile(ctx, c.File, config.OpenKeysFileToRemove, func(f *config.KeysFile) error {
		if !f.Remove(c.ID) {
			return fmt.Errorf("there is no key %q", c.ID)
		}
		return nil
	})
	if err == nil {
		_, err = fmt.Fprintf(p.stdout, "Revoked %s.\n", c.ID)
	}
	return err
}

// describeKey summarizes a key's holder and permissions.
func describeKey(k config.Key) string {
	summary := fmt.Sprintf("principal %s, queues %s, actions %s", k.Holder(), describeNames(k, k.Queues), listOrAll(k.Actions))
	if k.Topics != nil {
		summary += ", topics " + describeNames(k, k.Topics)
	}
	return summary
}

// describeNames describes a key's list of queues or topics as --queue takes it, with a * after each prefix.
func describeNames(k config.Key, list []string) string {
	if list == nil && (k.Queues != nil || k.Topics != nil) {
		return "-"
	}

	var values []string
	for _, rule := range list {
		value, exact := api.NameRule(rule).Split()
		if !exact && rule != "*" {
			value += api.PrefixMark
		}
		if !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	return listOrAll(values)
}

func listOrAll(list []string) string {
	if list == nil {
		return "*"
	}
	return human.Escaped(strings.Join(list, ","))
}

func describeLimits(l config.KeyLimits) string {
	var parts []string
	if l.RequestsPerSecond > 0 {
		parts = append(parts, fmt.Sprint("requests_per_second=", l.RequestsPerSecond))
	}
	if l.RequestBytes > 0 {
		parts = append(parts, "request_bytes="+l.RequestBytes.String())
	}
	if l.Queues > 0 {
		parts = append(parts, fmt.Sprint("queues=", l.Queues))
	}
	return cmp.Or(strings.Join(parts, ","), "-")
}
