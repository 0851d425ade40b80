package auth

import (
	"errors"
	"testing"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// The guard has no catalog, so a check that went beyond the principal would panic.
func TestRequestWithoutPrincipalHasNoPermission(t *testing.T) {
	t.Parallel()
	queue := &catalog.Queue{Name: "orders"}
	topic := &catalog.Queue{Name: entry.Topic("events")}
	errRan := errors.New("the action ran")

	for _, mode := range []string{ModeOff, ModeAudit, ModeDeny, ModeEnforce} {
		g := NewGuard(Options{Policies: mode}, t.Context)
		for name, c := range map[string]*Request{"nil": nil, "zero": {}, "only an action": {Action: "SendMessage"}} {
			_, lookup := g.Lookup(c, "orders", func() (*broker.Queue, error) { return nil, errRan })
			_, _, create := g.Create(c, "orders", func() (catalog.Queue, bool, error) { return *queue, true, errRan })
			_, reserveQueue := g.ReserveQueue(c, "orders")
			_, reserveTopic := g.ReserveTopic(t.Context(), c, "events", "")
			for check, err := range map[string]error{
				"Authorize":              g.Authorize(c, "SendMessage", "orders"),
				"Authorize for SNS":      g.Authorize(c, "sns:Publish", "events"),
				"Lookup":                 lookup,
				"Create":                 create,
				"ReserveQueue":           reserveQueue,
				"ReserveTopic":           reserveTopic,
				"MayAddQueue":            g.MayAddQueue(c, "orders", nil, NewTopic),
				"MayAddTopic":            g.MayAddTopic(c, "events", nil),
				"MayAddConsumer":         g.MayAddConsumer(c, "orders@billing"),
				"MayConfigure":           g.MayConfigure(c, queue, nil),
				"MayChangePolicy":        g.MayChangePolicy(c, queue),
				"MayChangeTags":          g.MayChangeTags(c, queue),
				"MayRedriveSubscription": g.MayRedriveSubscription(c, topic, "orders"),
				"MayDelete":              g.MayDelete(t.Context(), c, queue),
				"a redrive policy":       g.CheckLastingWrite(c, LastingWrite{From: queue, To: "dead"}),
				"a subscription":         g.CheckLastingWrite(c, LastingWrite{From: topic, To: "orders"}),
			} {
				if !errors.Is(err, errNobody) {
					t.Errorf("mode %s, request %s: %s returned %v, want %v", mode, name, check, err, errNobody)
				}
			}

			for check, allowed := range map[string]bool{
				"May":          c.May("orders"),
				"MayCall":      g.MayCall(c),
				"MayDropTopic": g.MayDropTopic(c, queue),
				"MayDenySends": !g.MayDenySends(c),
				"DeniesSendTo": !g.DeniesSendTo(c, queue),
				"ForeignScope": g.Policies.ForeignScope(c, "eu-west-1", g.opts.Account) == "",
			} {
				if allowed {
					t.Errorf("mode %s, request %s: %s lets it pass", mode, name, check)
				}
			}
		}
	}
}

func TestOnlyExplicitPrincipalsNeedNoKey(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		caller Principal
		want   bool
	}{
		"zero":            {Principal{}, false},
		"an unproven key": {KeyHolder(sigv4.Identity{Principal: "shop"}), false},
		"anonymous":       {Anonymous(), true},
		"operator":        {Operator(), true},
		"server":          {Server(), true},
	} {
		for _, action := range []string{"SendMessage", "sns:Publish"} {
			if got := c.caller.Allows(action, "orders"); got != c.want {
				t.Errorf("%s: Allows(%s) = %t, want %t", name, action, got, c.want)
			}
		}
	}
}
