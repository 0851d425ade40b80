package catalog

import (
	"context"

	"sqsgate/internal/format"
	snsentry "sqsgate/internal/sns/entry"
)

// SubscribeAsEarlierRelease stores a subscription without blocks of deliveries, as releases 0.3 and 0.4 did.
func (c *Catalog) SubscribeAsEarlierRelease(ctx context.Context, req CreateRequest, stage snsentry.Stage) (Queue, error) {
	r := record{
		Op: opCreate, Name: req.Name, Incarnation: newIncarnation(), Time: c.ServerTime().Unix(), OwnJournal: true, FlatJournal: true,
		Set: req.Attributes, SNS: &snsFacts{Consumer: snsentry.NewConsumer()},
	}
	topic, queue := snsentry.Split(r.Name)
	if err := c.placeSubscription(ctx, &r, topic, queue); err != nil {
		return Queue{}, err
	}
	r.SNS.Stage = stage
	r.SNS.Blocks = false

	o, err := c.write(ctx, r)
	if err != nil {
		return Queue{}, err
	}
	e, err := c.provision(ctx, o.entry)
	return e.Queue, err
}

// RecordSettingsAt stores the settings with a format level, or with none if it is 0, as another release would.
func (c *Catalog) RecordSettingsAt(ctx context.Context, level format.Level) error {
	settings := c.names.deployment()
	_, err := c.write(ctx, record{Op: opSettings, Deployment: &settings, Replaces: c.recorded(), Protocol: level})
	return err
}
