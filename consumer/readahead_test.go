package consumer

import "testing"

func TestResponseOnItsWayIsNotRequestedAgain(t *testing.T) {
	f := &readahead{limit: readaheadCredit, unloaded: 1000}
	f.request(1000)
	if f.credit != 0 {
		t.Errorf("the credit is %d before the response is loaded, want 0", f.credit)
	}

	f.advance(0, 1000, 1)
	f.request(1000)
	if f.credit != 1000 {
		t.Errorf("the credit is %d afterwards, want 1000", f.credit)
	}
}
