package topicclient

import (
	"context"
	"path"
	"sync"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	topicapi "sqsgate/internal/ydb"
	"sqsgate/partition/sessions"
)

// DriverOptions returns the recommended option for ydb.Open. With it, a Writer resumes within two seconds of an outage's
// end, whereas gRPC by default waits for up to two minutes. It also notices a dead connection sooner, allows more bytes
// in flight, and skips gRPC's lookup of a DNS TXT record, to which some DNS servers never respond.
func DriverOptions() ydb.Option { return topicapi.ApplicationOptions() }

// sharedBudget limits the sessions of all open Writers on one driver.
type sharedBudget struct {
	sessions.Budget
	writers int
}

// budgets has an entry for each driver with an open Writer. A driver offers no place to keep that.
//
//nolint:gochecknoglobals // Writers that know nothing of each other must find the same budget.
var budgets = struct {
	sync.Mutex
	byDriver map[*ydb.Driver]*sharedBudget
}{byDriver: map[*ydb.Driver]*sharedBudget{}}

// shareBudget returns the budget of a driver. Call release once the Writer has no sessions; further calls do nothing.
func shareBudget(driver *ydb.Driver) (_ *sessions.Budget, release func()) {
	budgets.Lock()
	defer budgets.Unlock()
	shared := budgets.byDriver[driver]
	if shared == nil {
		shared = new(sharedBudget)
		shared.Room = func(ctx context.Context, most int) int { return streamRoom(ctx, driver, most) }
		budgets.byDriver[driver] = shared
	}
	shared.writers++

	return &shared.Budget, sync.OnceFunc(func() {
		budgets.Lock()
		defer budgets.Unlock()
		shared.writers--
		if shared.writers == 0 {
			delete(budgets.byDriver, driver)
		}
	})
}

func absolute(driver *ydb.Driver, topic string) string {
	if path.IsAbs(topic) {
		return path.Clean(topic)
	}
	return path.Join(driver.Name(), topic)
}
