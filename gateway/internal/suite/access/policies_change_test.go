package access_test

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/auth"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestChangeOfSettingsKeepsDenialsAndDeliveries(t *testing.T) {
	t.Parallel()
	const (
		lifted   = "would stop matching"
		shared   = "other queues and SNS topics"
		denied   = "would begin to deny"
		stranded = "would lose its messages"
		news     = "arn:aws:sns:us-east-1:000000000000:news"
	)
	denyOn := func(resource string) []string {
		return []string{teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:PurgeQueue", `"Resource":"`+resource+`"`)}
	}
	denyExcept := func(resource string) []string {
		return []string{teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:PurgeQueue", `"NotResource":"`+resource+`"`)}
	}
	const oldShop, newShop = teststack.QueueARNPrefix + "shop", "arn:aws:sqs:eu-west-1:000000000000:shop"
	bothRegions := []string{teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:PurgeQueue", `"Resource":["`+oldShop+`","`+newShop+`"]`)}
	allowNews := []string{teststack.Statement("Allow", teststack.AnyPrincipal, "*", `"Condition":{"ArnEquals":{"aws:SourceArn":"`+news+`"}}`)}
	subscribe := func(queue string, more ...string) func(*teststack.Stack) {
		return func(s *teststack.Stack) {
			s.CreateQueue(queue, nil)
			s.SubscribeRaw(s.CreateSNSTopic("news", nil), queue, more...)
		}
	}
	subscribeShop := func(s *teststack.Stack) { s.SubscribeRaw(s.CreateSNSTopic("news", nil), "shop") }
	addTopic := func(s *teststack.Stack) { s.CreateSNSTopic("news", nil) }
	region := auth.Options{Region: "eu-west-1"}
	strictRegion := auth.Options{Region: "eu-west-1", StrictARNs: true}
	consumer := auth.Options{DefaultConsumer: "b"}

	for name, c := range map[string]struct {
		statements []string // of the queue shop
		declared   []string // replace them
		prepare    func(*teststack.Stack)
		to         auth.Options
		mode, want string
	}{
		"resource, lax region":       {statements: denyOn(oldShop), to: region},
		"resource, strict region":    {statements: denyOn(oldShop), to: strictRegion, want: lifted},
		"resource, policies off":     {statements: denyOn(oldShop), to: strictRegion, mode: "off"},
		"resource, audit":            {statements: denyOn(oldShop), to: strictRegion, mode: "audit", want: lifted},
		"both regions":               {statements: bothRegions, declared: denyOn(newShop), to: strictRegion},
		"corrected only as declared": {statements: denyOn(oldShop), declared: denyOn(newShop), to: strictRegion, want: lifted},
		"corrected only as stored":   {statements: bothRegions, declared: denyOn(oldShop), to: strictRegion, want: "with the declared policies"},
		"excepted region":            {statements: denyIf("StringNotEquals", "aws:RequestedRegion", "eu-west-1"), to: region, want: lifted},
		"unrelated excepted region":  {statements: denyIf("StringNotEquals", "aws:RequestedRegion", "us-west-2"), to: region},
		"some regions":               {statements: denyOn("arn:aws:sqs:us-*:*:shop"), to: strictRegion, want: lifted},
		"any region":                 {statements: denyOn("arn:aws:sqs:*:*:shop"), to: strictRegion},
		"another resource":           {statements: denyOn(teststack.QueueARNPrefix + "other"), to: strictRegion},
		"requested region":           {statements: denyIf("StringEquals", "aws:RequestedRegion", "us-east-1"), to: region, want: lifted},
		"source, lax region":         {statements: denyIf("ArnEquals", "aws:SourceArn", news), prepare: addTopic, to: region},
		"source, strict region":      {statements: denyIf("ArnEquals", "aws:SourceArn", news), prepare: addTopic, to: strictRegion, want: lifted},
		"exception for a source":     {statements: denyIf("ArnNotEquals", "aws:SourceArn", news), prepare: subscribeShop, to: strictRegion, want: denied},
		"exception without a source": {statements: denyIf("ArnNotEquals", "aws:SourceArn", news), prepare: addTopic, to: strictRegion},
		"needed Allow":               {statements: allowNews, prepare: subscribeShop, to: strictRegion, mode: "enforce", want: denied},
		"audited Allow":              {statements: allowNews, prepare: subscribeShop, to: strictRegion, mode: "audit"},
		"missing Allow":              {prepare: subscribeShop, to: strictRegion, mode: "enforce"},

		"plain queue":          {to: consumer},
		"renamed resource":     {statements: denyOn(oldShop), to: consumer, want: lifted},
		"excepted new name":    {statements: denyExcept("arn:aws:sqs:*:*:*@*"), to: consumer, want: lifted},
		"unrelated exception":  {statements: denyExcept("arn:aws:sqs:*:*:jobs"), to: consumer},
		"both names":           {statements: denyOn(teststack.QueueARNPrefix + "shop*"), to: consumer},
		"sibling":              {statements: denyOn("*"), prepare: func(s *teststack.Stack) { s.CreateQueue("shop@audit", nil) }, to: consumer, want: shared},
		"renamed subscriber":   {prepare: subscribeShop, to: consumer, mode: "off", want: stranded},
		"unchanged subscriber": {prepare: subscribe("jobs@b"), to: consumer},
		"renamed dead letters": {
			prepare: subscribe("jobs@b", "RedrivePolicy", `{"deadLetterTargetArn":"`+teststack.QueueARNPrefix+`shop"}`), to: consumer, want: stranded,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := testserver.Start(t, topicd.Options{})
				s := teststack.New(t, teststack.Options{SharedServer: server, Catalog: func(o *catalog.Options) { o.RecordSettings = true }})
				s.StoreQueue("shop", c.statements...)
				if c.prepare != nil {
					c.prepare(s)
				}
				testcheck.Must(t, s.Catalog.RecordARNSettings(t.Context(), catalog.ARNSettings{Account: "000000000000", Region: "us-east-1"}))
				testcheck.Elapse(time.Second)

				var queues []declare.Queue
				if c.declared != nil {
					queues = []declare.Queue{{Name: "shop", Attributes: teststack.Attributes{"Policy": teststack.Policy(c.declared...)}}}
				}

				err := errors.New("the catalog was not inspected")
				testcheck.Must(t, catalog.Inspect(t.Context(), catalog.Options{
					Topics: server.Conn.Topics(), Scheme: server.Conn.Scheme(),
					Consumer: c.to.DefaultConsumer, ChangeFrom: &catalog.Deployment{Consumer: teststack.DefaultConsumer},
				}, func(stored *catalog.Catalog) {
					c.to.Catalog = stored
					c.to.Policies = cmp.Or(c.mode, "deny")
					err = declare.CheckChange(c.to, queues, nil)
				}))
				if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
					t.Errorf("got the error %v, want %q", err, c.want)
				}
			})
		})
	}
}
