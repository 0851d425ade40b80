package declare

import (
	"maps"
	"slices"
	"strings"

	"sqsgate/gateway/api"
)

// A name that ends in .fifo implies FifoQueue. However, a standard queue can already have the name topic@consumer.fifo.
// Its declaration may omit FifoQueue too, and creates such a queue again if it sets that attribute to false.

// request converts a declaration to a CreateQueue request.
func (d *Queue) request() api.CreateQueueRequest {
	attributes := maps.Clone(d.Attributes)
	switch value, said := attributes[api.AttrFifoQueue]; {
	case !said && api.DefaultsToFIFO(d.Name):
		attributes = d.withFifoQueue("true").Attributes
	case strings.EqualFold(value, "false") && api.IsReceiveOnlyName(d.Name):
		delete(attributes, api.AttrFifoQueue)
	}
	return api.CreateQueueRequest{QueueName: d.Name, Attributes: attributes, Tags: d.Tags}
}

func (d *Queue) fifo() bool { return api.FIFOAsked(d.request().Attributes) }

// withFifoQueue returns a copy of the declaration in which that attribute has the value.
func (d *Queue) withFifoQueue(value string) *Queue {
	attributes := map[string]string{}
	maps.Copy(attributes, d.Attributes)
	attributes[api.AttrFifoQueue] = value
	return &Queue{Name: d.Name, Attributes: attributes, Tags: d.Tags}
}

// mayBeStandard reports whether the declaration implies a FIFO queue, but would also fit an existing standard queue.
func (d *Queue) mayBeStandard() bool {
	_, said := d.Attributes[api.AttrFifoQueue]
	return !said && api.IsReceiveOnlyName(d.Name) && d.withFifoQueue("false").check() == nil
}

// withStoredTypes returns a copy of the declarations, in which those of existing standard queues imply no other type.
func withStoredTypes(all []Queue, hasStandard func(name string) (bool, error)) ([]Queue, error) {
	all = slices.Clone(all)
	for i, d := range all {
		if !d.mayBeStandard() {
			continue
		}

		standard, err := hasStandard(d.Name)
		if err != nil {
			return nil, declarationError(d.Name, err)
		}
		if standard {
			all[i] = *d.withFifoQueue("false")
		}
	}
	return all, nil
}
