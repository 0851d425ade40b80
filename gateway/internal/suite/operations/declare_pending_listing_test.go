package operations_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func listQueuesRequest(s *teststack.Stack, prefix string) *http.Request {
	return s.Request("ListQueues", object{"QueueNamePrefix": prefix})
}

func TestOnlyAListingOfTheWholeNameWaits(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("shop-other", nil)
		for _, prefix := range []string{"", "shop-", "shop-other"} {
			startRequest(s, listQueuesRequest(s, prefix)).want(200, "shop-other").after(0)
		}
		startRequest(s, s.SNSRequest("ListTopics")).want(200, "ListTopicsResult").after(0)

		listing := startRequest(s, listQueuesRequest(s, "shop-jobs"))
		testcheck.Elapse(time.Second)
		s.Declare(shopFile())
		listing.want(503, notApplied).after(time.Second)
		startRequest(s, listQueuesRequest(s, "shop-jobs")).want(200, "shop-jobs").after(0)
	})
}

func TestListingDoesNotWaitForTheRedrivePolicy(t *testing.T) {
	t.Parallel()
	teststack.Run(t, awaiting(shopFile()), func(_ *testing.T, s *teststack.Stack) {
		listing := startRequest(s, listQueuesRequest(s, "shop-jobs"))
		testcheck.Elapse(time.Second)
		s.StoreQueue("shop-jobs")
		listing.want(503, notApplied).after(time.Second)

		startRequest(s, listQueuesRequest(s, "shop-jobs")).want(200, "shop-jobs").after(0)
		getAttribute(s, "shop-jobs", "RedrivePolicy").want(503, notApplied)
	})
}

func TestListingHidesAPendingQueueFromCallersWhoMayNotListIt(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce", announce(queuesFile("shop-jobs", "secret"))), func(_ *testing.T, s *teststack.Stack) {
		startRequest(s, s.Sign("sqs", "SHOP", listQueuesRequest(s, "secret"))).want(200, "").after(0)
		startRequest(s, s.Sign("sqs", "SHOP", listQueuesRequest(s, "shop-jobs"))).want(503, notApplied)
	})
}
