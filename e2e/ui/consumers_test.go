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
	s.send("orders", "paid", "packed", "shipped")

	b := s.browse()
	b.open(http.StatusOK, "/ui/queues/orders")
	const row = "#consumers tbody tr:nth-child(2) "
	b.see(row+"th", "analytics")
	b.see(row+`[data-label="Used by"]`, "another application")
	b.see(row+`[data-label="Uncommitted"]`, "3")
	b.see(row+`[data-label="Kept"]`, "1 h")
	b.inspect("consumers")

	s.addConsumer("orders", "nightly")
	b.see("#consumers", "nightly")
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
