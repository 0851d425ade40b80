package ui

import (
	"bytes"
	"context"
	"encoding/binary"
	"net/http"
	"slices"
	"testing"
)

func TestLaggingConsumer(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("orders", nil)
	s.create("orders@billing", nil)
	s.addConsumer("orders", "analytics")
	s.addConsumer("orders", "shop")
	s.call("GetQueueUrl", object{"QueueName": "orders@shop"})
	s.send("orders", "paid", "packed", "shipped")

	b := s.browse()
	b.open(http.StatusOK, "/ui/queues/orders")
	const row = "#consumers tbody tr:nth-child(2) "
	b.see(row+"th", "analytics")
	b.see(row+`[data-label="Used by"]`, "another application")
	b.see(row+`[data-label="Uncommitted"]`, "3")
	b.see(row+`[data-label="Kept"]`, "1 h")
	b.see("#consumers", "only looked up")
	b.inspect("consumers")

	s.addConsumer("orders", "nightly")
	b.see("#consumers", "nightly")

	// A change that the gateway would refuse is not offered.
	b.open(http.StatusOK, "/ui/queues/orders@shop")
	b.see("#refusal", "sqsgate readers skip")
	b.await(`!document.querySelector("[data-dialog=purge]")`)
	b.inspect("readers-consumer")
	b.open(http.StatusConflict, "/ui/queues/orders@shop/messages/delete?contains=paid")
	b.see("#failure", "sqsgate readers skip")
}

// addConsumer adds a consumer with default settings through the Topic API.
func (s *server) addConsumer(path, name string) {
	s.t.Helper()
	request := slices.Concat(field(2, []byte(path)), field(11, field(1, []byte(name))))
	header := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request)))

	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	response := s.callTopicAPI(ctx, "AlterTopic", bytes.NewReader(slices.Concat(header, request)))
	defer response.Close()
	s.skipFrame(response)
}
