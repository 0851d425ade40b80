package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testcheck"
)

// The tests of each component cover what its options do.
func TestFlagsReachTheirComponents(t *testing.T) {
	t.Parallel()
	flags := strings.Fields(`--in-memory --queue-root=team --state-root=state --consumer=reader --topic-retention=3h
		--auto-create-consumer --keep-existing-topics --auto-create-queues --aws-cooldowns --strict-arns --copies-to-all-queues
		--send-results-by-entry
		--fifo-messages-per-second-per-partition=7 --fifo-throttle-wait=3s --request-timeout=17s
		--region=eu-west-1 --account=111111111111 --public-url=https://sqs.test --cors-origins=https://app.test
		--limits-requests=30000 --limits-request-bytes=65MiB --limits-response-bytes=129MiB --limits-delivery-bytes=33MiB
		--limits-deduplication-bytes=17MiB --limits-delayed-messages=200001`)
	p := &gatewayProcess{cfg: served(t, flags...)}
	testcheck.Must(t, p.loadSecurity(t.Context()))
	backend := p.backendOptions()
	server := p.serverOptions()

	for name, option := range map[string]struct{ got, want any }{
		"QueueRoot":          {backend.Catalog.QueueRoot, "team"},
		"StateRoot":          {backend.Catalog.StateRoot, "state"},
		"Consumer":           {backend.Catalog.Consumer, "reader"},
		"TopicRetention":     {backend.Catalog.TopicRetention, 3 * time.Hour},
		"AutoCreateConsumer": {backend.Catalog.AutoCreateConsumer, true},
		"KeepExistingTopics": {backend.Catalog.KeepExistingTopics, true},
		"FIFORate":           {backend.Pool.FIFORate, 7},
		"ThrottleWait":       {backend.Pool.ThrottleWait, 3 * time.Second},
		"DeduplicationBytes": {backend.Consumer.DeduplicationBytes, 17 << 20},
		"MaxDelayed":         {backend.Consumer.MaxDelayed, 200001},
		"CopiesToAllQueues":  {backend.Consumer.CopiesToAllQueues, true},
		"SkipOversized":      {backend.Consumer.SkipOversized, false},
		"AutoCreateQueues":   {server.AutoCreateQueues, true},
		"SendResultsByEntry": {server.SendResultsByEntry, true},
		"PurgeCooldown":      {server.PurgeCooldown, time.Minute},
		"DeleteCooldown":     {server.DeleteCooldown, time.Minute},
		"StrictARNs":         {server.StrictARNs, true},
		"RequestTimeout":     {server.RequestTimeout, 17 * time.Second},
		"Region":             {server.Region, "eu-west-1"},
		"Account":            {server.Account, "111111111111"},
		"PublicURL":          {server.PublicURL, "https://sqs.test"},
		"Origins":            {server.Origins, []string{"https://app.test"}},
		"MaxInFlight":        {server.MaxInFlight, 30000},
		"MaxInFlightBytes":   {server.MaxInFlightBytes, 65 << 20},
		"MaxAnswerBytes":     {server.MaxAnswerBytes, 129 << 20},
		"DeliveryBytes":      {server.DeliveryBytes, 33 << 20},
	} {
		if fmt.Sprint(option.got) != fmt.Sprint(option.want) {
			t.Errorf("%s is %v, want %v", name, option.got, option.want)
		}
	}
}
