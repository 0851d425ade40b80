package console

import "testing"

func TestNewQueueOf(t *testing.T) {
	receiveOnly := newQueue{name: "orders@audit.fifo", fifo: true, receiveOnly: true}
	for _, tt := range []struct {
		name, kind string
		want       newQueue // the zero value for an error
	}{
		{"orders", "standard", newQueue{name: "orders"}},
		{"orders@audit", "standard", newQueue{name: "orders@audit"}},
		{"orders", "fifo", newQueue{name: "orders.fifo", fifo: true}},
		{"orders.fifo", "standard", newQueue{}},
		{"orders.fifo", "fifo", newQueue{name: "orders.fifo", fifo: true}},
		{"orders.fifo@audit", "fifo", newQueue{name: "orders.fifo@audit", fifo: true}},
		{"orders@audit", "fifo", receiveOnly},
		{"orders@audit", "receive-only", receiveOnly},
		{"orders@audit.fifo", "standard", newQueue{}},
		{"orders", "receive-only", newQueue{}},
		{"orders.fifo@audit", "receive-only", newQueue{}},
	} {
		got, err := newQueueOf(tt.name, tt.kind)
		if wantError := tt.want.name == ""; got != tt.want || (err != nil) != wantError {
			t.Errorf("%s of the type %s: got %+v and %v, want %+v", tt.name, tt.kind, got, err, tt.want)
		}
	}
}
