package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway/api"
)

const (
	// requestTimeout bounds one HTTP request; the SDK retries after it.
	requestTimeout = 20 * time.Second
	// maxQueues bounds the listing of a server that never stops returning pages.
	maxQueues = 100_000
)

// endpoint is an SQS server and the URLs of its queues by name.
type endpoint struct {
	*sqs.Client
	urls map[string]*string
	// redrive has the redrive policies of a source, as they were before any move raised them.
	redrive map[string]api.Redrive
}

func newEndpoint(cfg aws.Config, address string) *endpoint {
	return &endpoint{urls: map[string]*string{}, redrive: map[string]api.Redrive{}, Client: sqs.NewFromConfig(cfg, func(o *sqs.Options) {
		o.BaseEndpoint = &address
		o.Region = cmp.Or(o.Region, api.DefaultRegion)
		o.RetryMaxAttempts = 5
		o.HTTPClient = awshttp.NewBuildableClient().WithTimeout(requestTimeout)
		if client, ok := cfg.HTTPClient.(*awshttp.BuildableClient); ok { // it may have a CA bundle
			o.HTTPClient = client.WithTimeout(requestTimeout)
		}
	})}
}

func placeholderCredentials() aws.CredentialsProvider {
	return credentials.NewStaticCredentialsProvider("test", "test", "")
}

// parseAmazon returns the region of one of Amazon's SQS hosts, or "" for any other address.
func parseAmazon(address string) (u *url.URL, region string) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, ""
	}
	match := regexp.MustCompile(`^sqs(?:-fips)?\.([a-z0-9-]+)\.amazonaws\.com(?:\.cn)?$`).FindStringSubmatch(u.Hostname())
	if match == nil {
		return nil, ""
	}
	return u, match[1]
}

// connectSource uses the AWS configuration. Only for Amazon's own hosts does it ask the instance
// metadata service; other servers get placeholder credentials if none are configured.
func connectSource(ctx context.Context, flags *migrate.Flags) (*endpoint, error) {
	if _, err := url.Parse(flags.Source); err != nil {
		return nil, err
	}
	_, amazonRegion := parseAmazon(flags.Source)
	region := cmp.Or(flags.FromRegion, amazonRegion)
	metadata := imds.ClientDisabled
	if amazonRegion != "" {
		metadata = imds.ClientDefaultEnableState
	}
	cfg, err := awsconfig.LoadDefaultConfig(ctx,
		awsconfig.WithRegion(region), awsconfig.WithSharedConfigProfile(flags.FromProfile), awsconfig.WithEC2IMDSClientEnableState(metadata))
	if err != nil {
		return nil, fmt.Errorf("loading the AWS configuration of the source: %w", err)
	}
	if amazonRegion == "" && flags.FromProfile == "" {
		if _, err := cfg.Credentials.Retrieve(ctx); err != nil {
			cfg.Credentials = placeholderCredentials()
		}
	}
	return newEndpoint(cfg, flags.Source), nil
}

// connectTarget uses credentials only if a profile is named, so the source's never go to the target.
// It trusts the system's CAs and the CA bundle of the AWS configuration, which may be meant for the source.
func connectTarget(ctx context.Context, flags *migrate.Flags) (*endpoint, error) {
	roots, _ := x509.SystemCertPool() // nil if there are none
	client := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) { t.TLSClientConfig.RootCAs = roots })
	cfg, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithHTTPClient(client),
		awsconfig.WithSharedConfigProfile(flags.ToProfile), awsconfig.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	if err != nil {
		return nil, fmt.Errorf("loading the AWS configuration of the target: %w", err)
	}
	if flags.ToProfile == "" {
		cfg = aws.Config{Credentials: placeholderCredentials(), HTTPClient: cfg.HTTPClient}
	}
	return newEndpoint(cfg, flags.To), nil
}

func (e *endpoint) attributes(ctx context.Context, queueURL *string) (map[string]string, error) {
	out, err := e.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: queueURL, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll}})
	if err != nil {
		return nil, err
	}
	return out.Attributes, nil
}

// counts returns how many messages of a queue are visible, in flight and delayed.
func (e *endpoint) counts(ctx context.Context, name string) (visible, inFlight, delayed int, err error) {
	attributes, err := e.attributes(ctx, e.urls[name])
	number := func(key string) int {
		n, _ := strconv.Atoi(attributes[key]) // 0 if the server does not report it
		return n
	}
	return number(api.AttrVisible), number(api.AttrNotVisible), number(api.AttrDelayed), err
}

// listQueues returns the URLs of the queues whose names start with prefix.
func (e *endpoint) listQueues(ctx context.Context, prefix string) ([]string, error) {
	var urls []string
	pages := sqs.NewListQueuesPaginator(e, &sqs.ListQueuesInput{QueueNamePrefix: &prefix, MaxResults: aws.Int32(1000)},
		func(o *sqs.ListQueuesPaginatorOptions) { o.StopOnDuplicateToken = true })
	for listed := 0; pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		listed += max(len(page.QueueUrls), 1)
		if listed > maxQueues {
			return nil, fmt.Errorf("there are more than %d queues: select some with --prefix", maxQueues)
		}
		urls = append(urls, page.QueueUrls...)
	}
	return urls, nil
}

// readQueues translates the endpoint's queues.
func (e *endpoint) readQueues(ctx context.Context, prefix string) (*migrate.Plan, error) {
	urls, err := e.listQueues(ctx, prefix)
	if err != nil {
		return nil, err
	}

	plan := &migrate.Plan{RequestedRegion: e.Options().Region}
	for _, queueURL := range urls {
		if err := e.readQueue(ctx, plan, queueURL); err != nil {
			return nil, fmt.Errorf("%q: %w", queueURL, err)
		}
	}

	if len(e.urls) == 0 {
		e.noteNoQueues(plan, prefix)
	}
	plan.Link(false)
	return plan, nil
}

// noteNoQueues names the region that was asked, because Amazon and LocalStack keep queues per region.
func (e *endpoint) noteNoQueues(plan *migrate.Plan, prefix string) {
	if strings.HasSuffix(prefix, "*") {
		plan.Notef("--prefix %q matches no name: a prefix has no wildcards, so end it before the *", prefix)
		return
	}

	queues := "queues"
	if prefix != "" {
		queues = fmt.Sprintf("queues that start with %q", prefix)
	}
	selector := "--from-region"
	if _, region := parseAmazon(*e.Options().BaseEndpoint); region != "" {
		selector = "the host in the URL"
	}
	plan.Notef("the source has no %s in the region %q; %s selects another region", queues, e.Options().Region, selector)
}

func (e *endpoint) readQueue(ctx context.Context, plan *migrate.Plan, queueURL string) error {
	attributes, err := e.attributes(ctx, &queueURL)
	if missing := new(types.QueueDoesNotExist); errors.As(err, &missing) {
		return nil // it was deleted a moment ago, and is still listed
	} else if err != nil {
		return err
	}
	name := migrate.QueueName(queueURL, attributes[api.AttrArn])
	plan.LocateByARN(attributes[api.AttrArn])
	tags, err := e.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: &queueURL})
	if isTransient(err) {
		return err
	}
	if err != nil {
		plan.Notef("queue %q: its tags cannot be read: %q", name, err.Error())
		tags = new(sqs.ListQueueTagsOutput)
	}
	if _, ok := migrate.NativeQueue(queueURL); ok && len(e.urls) == 0 {
		plan.Notef("the source is YDB's own SQS; in the same database, these queues would deliver its deleted messages again: see docs/migrating.md")
	}
	e.urls[name] = &queueURL
	if policy, _ := api.ParseRedrive(attributes[api.AttrRedrivePolicy]); policy.TargetARN != "" { // Add notes an invalid one
		if saved, err := strconv.Atoi(tags.Tags[savedCountTag]); err == nil && policy.MaxReceive == api.MaxReceiveCount {
			policy.MaxReceive = saved
		}
		e.redrive[name] = policy
		attributes[api.AttrRedrivePolicy] = migrate.RedrivePolicy(policy.TargetARN, policy.MaxReceive)
	}
	delete(tags.Tags, savedCountTag)
	plan.Add(name, attributes, tags.Tags)
	return nil
}

// createQueues creates the queues of a plan that do not exist. Existing queues keep their settings,
// with two exceptions that complete an interrupted run: a queue without a redrive policy gets the plan's,
// and one that has the source's Policy gets it with this server's ARNs.
func (e *endpoint) createQueues(ctx context.Context, plan *migrate.Plan) error {
	for _, q := range plan.Queues {
		if err := e.ensureQueue(ctx, q); err != nil {
			return fmt.Errorf("queue %s: %w", q.Name, err)
		}
	}
	for _, q := range plan.Queues { // policies come last, because they name other queues
		if err := e.setPolicies(ctx, plan, q); err != nil {
			return fmt.Errorf("queue %s: %w", q.Name, err)
		}
	}
	return nil
}

func isRedrive(key string) bool {
	return key == api.AttrRedrivePolicy || key == api.AttrRedriveAllowPolicy
}

func (e *endpoint) ensureQueue(ctx context.Context, q *migrate.Queue) error {
	found, err := e.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &q.Name})
	if err == nil {
		e.urls[q.Name] = found.QueueUrl
		return nil
	}
	if missing := new(types.QueueDoesNotExist); !errors.As(err, &missing) {
		return err
	}
	attributes := map[string]string{}
	for key, value := range q.Attributes {
		if !isRedrive(key) {
			attributes[key] = value
		}
	}
	if q.FIFO {
		attributes[api.AttrFifoQueue] = "true"
	}
	created, err := e.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &q.Name, Attributes: attributes, Tags: q.Tags})
	if err == nil {
		e.urls[q.Name] = created.QueueUrl
	}
	return err
}

func (e *endpoint) setPolicies(ctx context.Context, plan *migrate.Plan, q *migrate.Queue) error {
	current, err := e.attributes(ctx, e.urls[q.Name])
	if err != nil {
		return err
	}
	prefix := strings.TrimSuffix(current[api.AttrArn], q.Name)
	set := map[string]string{}
	for key, value := range migrate.WithARNs(q.Attributes, func(name string) string { return prefix + name }) {
		if isRedrive(key) && current[key] == "" {
			set[key] = value
		}
	}
	// A queue is created with the source's Policy, because its ARN is unknown until then.
	if policy := current[api.AttrPolicy]; sameJSON(policy, q.Attributes[api.AttrPolicy]) {
		if moved := plan.MovePolicy(policy, current[api.AttrArn]); moved != policy {
			set[api.AttrPolicy] = moved
		}
	}
	if len(set) > 0 {
		_, err = e.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: e.urls[q.Name], Attributes: set})
	}
	return err
}

// sameJSON reports whether two texts are JSON that differs at most in white space.
func sameJSON(a, b string) bool {
	var compactA, compactB bytes.Buffer
	err := errors.Join(json.Compact(&compactA, []byte(a)), json.Compact(&compactB, []byte(b)))
	return err == nil && compactA.String() == compactB.String()
}
