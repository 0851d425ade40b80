package migrate

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns/declared"
)

// Plan is a set of queues and SNS topics in sqsgate's terms.
type Plan struct {
	Notes

	// Region and Account are the source's, so that the ARNs in applications stay valid. They are
	// empty if the source has none that sqsgate accepts.
	Region  string
	Account string
	// AutoCreate is set if the source creates queues on demand.
	AutoCreate bool
	Queues     []*Queue
	// Topics are the SNS topics. Their subscriptions name only queues of the plan.
	Topics []declared.Topic
	// RequestedRegion is the region that requests to the source were signed for. A source with only one
	// region accepts ARNs of that region too.
	RequestedRegion string
	// FromSqsgate is set if the source is a sqsgate, whose queues are added with AddSaved.
	FromSqsgate bool

	// sourceRegion and sourceAccount are those in the source's ARNs, even if sqsgate rejects them.
	sourceRegion, sourceAccount string
	// defaultSuffix is "@" and the default consumer of a source that is a sqsgate. A queue's name may end in it.
	defaultSuffix string
}

// Queue is one queue of a Plan.
type Queue struct {
	Name       string
	FIFO       bool
	Attributes map[string]string
	Tags       map[string]string
	// DeadLetter is the name of the dead-letter queue, if there is one.
	DeadLetter string
	// Saved is nil unless the source is a sqsgate.
	Saved *SavedQueue
}

// Find returns the queue with a name, or nil.
func (p *Plan) Find(name string) *Queue {
	if i := slices.IndexFunc(p.Queues, func(q *Queue) bool { return q.Name == name }); i >= 0 {
		return p.Queues[i]
	}
	return nil
}

// LocateByARN takes the region and account from an ARN of the source, unless the plan has them already.
func (p *Plan) LocateByARN(arn string) {
	fields := strings.Split(arn, ":")
	if len(fields) == 6 && p.sourceRegion == "" && p.sourceAccount == "" {
		p.SetLocation(fields[3], fields[4])
	}
}

// SetLocation sets the region and account, as far as sqsgate accepts them.
func (p *Plan) SetLocation(region, account string) {
	p.sourceRegion = region
	p.sourceAccount = account
	if regexp.MustCompile(`^[a-z0-9-]{1,64}$`).MatchString(region) {
		p.Region = region
	} else if region != "" {
		p.Notef("the region %q is not a valid name; ARNs get %s", region, api.DefaultRegion)
	}
	if regexp.MustCompile(`^[0-9]{12}$`).MatchString(account) {
		p.Account = account
	} else if account != "" {
		p.Notef("the account %q does not have 12 digits; ARNs get %s", account, api.DefaultAccount)
	}
}

// Add adds a queue with those of its SQS attributes and tags that sqsgate accepts.
func (p *Plan) Add(name string, attributes, tags map[string]string) {
	p.add(name, attributes, nil, tags)
}

// add implements Add. sources has the names that the attributes have in the source, if those differ.
func (p *Plan) add(name string, attributes, sources, tags map[string]string) {
	if q := p.admit(name, attributes); q != nil {
		p.fill(q, withoutImplied(attributes), sources, tags)
	}
}

// admit adds a queue with only its name and type. If it cannot, it notes why and returns nil.
func (p *Plan) admit(name string, attributes map[string]string) *Queue {
	if err := api.CheckNewName(name, api.IsFIFOName(name)); err != nil {
		p.Lossf("queue %q is left out: the name is not valid", name)
		return nil
	}
	if p.Find(name) != nil {
		p.Notef("queue %q: it is defined twice; the first definition is used", name)
		return nil
	}

	q := &Queue{Name: name, FIFO: IsFIFO(name, attributes), Attributes: map[string]string{}}
	if IsReceiveOnly(name, attributes) {
		if !strings.HasSuffix(name, ".fifo") {
			p.Lossf("queue %q is left out: it is a FIFO queue, but its name does not end in .fifo", name)
			return nil
		}
		p.Notef("queue %q: it only receives, because the name of its topic does not end in .fifo", name)
		q.Attributes[api.AttrFifoQueue] = "true"
	}
	if !q.FIFO && api.IsReceiveOnlyName(name) {
		p.Notef("queue %q: it stays a standard queue, although its name ends in .fifo", name)
		q.Attributes[api.AttrFifoQueue] = "false"
	}

	p.Queues = append(p.Queues, q)
	return q
}

// fill gives a queue those of the attributes and tags that sqsgate accepts.
func (p *Plan) fill(q *Queue, attributes, sources, tags map[string]string) {
	name := q.Name
	for _, key := range slices.Sorted(maps.Keys(attributes)) { // DeduplicationScope comes before FifoThroughputLimit, which needs it
		value := attributes[key]
		if _, err := api.CheckQueueAttributes(map[string]string{key: value}, q.Attributes, q.FIFO); err != nil {
			p.Lossf("queue %q: %q is left out: sqsgate does not accept %.64q = %.200q for this queue", name, cmp.Or(sources[key], key), key, value)
			continue
		}
		q.Attributes[key] = value
	}
	if q.Attributes[api.AttrPolicy] != "" {
		p.Notef("queue %q: its Policy is stored, but sqsgate enforces it in full only with --auth-policies enforce", name)
	}
	if q.Attributes[api.AttrKmsKey] != "" {
		p.Notef("queue %q: its KmsMasterKeyId is stored, but sqsgate does not encrypt messages", name)
	}

	q.Tags = tags
	if err := api.CheckTags(tags, nil); err != nil {
		p.Lossf("queue %q: its tags are left out: %q", name, err.Error())
		q.Tags = nil
	}
}

// withoutImplied returns a copy of the attributes that must be declared.
func withoutImplied(attributes map[string]string) map[string]string {
	needed := make(map[string]string)
	maps.Copy(needed, attributes)
	maps.DeleteFunc(needed, isImplied)
	return needed
}

// isImplied reports whether an attribute is computed, follows from the name, or has the default value.
func isImplied(key, value string) bool {
	switch key {
	case api.AttrArn, api.AttrCreated, api.AttrModified, api.AttrVisible, api.AttrNotVisible, api.AttrDelayed, api.AttrFifoQueue:
		return true
	}
	return value == "" || value == api.QueueValue(nil, key)
}

// Link resolves the redrive policies once all queues are added, and gives them ARNs that the new
// server accepts. With addMissing, a dead-letter queue that is not defined is added.
func (p *Plan) Link(addMissing bool) {
	if p.FromSqsgate {
		p.reconcileTopics()
	}

	for _, q := range p.Queues {
		q.Attributes = replaceARNs(q.Attributes, p.declaredARN)
		policy, _ := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy]) // Add has checked it
		if policy.TargetARN == "" {
			continue
		}
		target := nameOfARN(policy.TargetARN)
		fifo := api.IsFIFOName(target)
		usable := target != q.Name && fifo == q.FIFO
		creatable := usable && api.CheckNewName(target, fifo) == nil
		if addMissing && creatable && p.Find(target) == nil {
			p.Notef("queue %q: its dead-letter queue %q is not defined in the file, and is added", q.Name, target)
			p.Add(target, nil, nil)
		}
		switch {
		case !usable:
			p.Lossf("queue %q: its redrive policy is left out: the dead-letter queue %q must be another queue of the same type", q.Name, target)
		case p.Find(target) == nil:
			p.Lossf("queue %q: its redrive policy is left out: the dead-letter queue %q is not among the imported queues", q.Name, target)
		case p.FromSqsgate && !p.Find(target).allowsSource(q.Name):
			p.Lossf("queue %q: its redrive policy is left out: the RedriveAllowPolicy of the dead-letter queue %q no longer allows it", q.Name, target)
		default:
			q.DeadLetter = target
			continue
		}
		delete(q.Attributes, api.AttrRedrivePolicy)
	}
}

func (p *Plan) arn(name string) string {
	return "arn:aws:sqs:" + cmp.Or(p.Region, api.DefaultRegion) + ":" + cmp.Or(p.Account, api.DefaultAccount) + ":" + name
}

// declaredARN returns the ARN to declare for one in a redrive policy of the source.
func (p *Plan) declaredARN(arn string) string {
	if p.FromSqsgate {
		return p.savedARN(arn)
	}
	return p.arn(nameOfARN(arn))
}

// WithARNs returns a copy of valid attributes in which every queue of the redrive policies has the
// ARN that arn gives its name.
func WithARNs(attributes map[string]string, arn func(name string) string) map[string]string {
	return replaceARNs(attributes, func(old string) string { return arn(nameOfARN(old)) })
}

// replaceARNs returns a copy of valid attributes in which every ARN of the redrive policies is replaced.
func replaceARNs(attributes map[string]string, replace func(arn string) string) map[string]string {
	out := maps.Clone(attributes)
	if policy, _ := api.ParseRedrive(out[api.AttrRedrivePolicy]); policy.TargetARN != "" { // it is valid
		out[api.AttrRedrivePolicy] = RedrivePolicy(replace(policy.TargetARN), policy.MaxReceive)
	}
	var allow struct {
		Permission string   `json:"redrivePermission"`
		Sources    []string `json:"sourceQueueArns"`
	}
	if json.Unmarshal([]byte(out[api.AttrRedriveAllowPolicy]), &allow) == nil && len(allow.Sources) > 0 {
		for i, source := range allow.Sources {
			allow.Sources[i] = replace(source)
		}
		text, _ := json.Marshal(allow) // strings always encode
		out[api.AttrRedriveAllowPolicy] = string(text)
	}
	return out
}

// RedrivePolicy returns the value of that attribute.
func RedrivePolicy(arn string, maxReceives any) string {
	text, _ := json.Marshal(map[string]any{"deadLetterTargetArn": arn, "maxReceiveCount": maxReceives}) // strings and numbers always encode
	return string(text)
}
