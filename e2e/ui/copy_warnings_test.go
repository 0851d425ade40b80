package ui

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// chooseDestination changes the field as a user does, with an event.
func (b *browser) chooseDestination(queue string) {
	b.t.Helper()
	run(b, chromedp.Evaluate[bool](`{
		const field = document.getElementById("destination");
		field.value = `+quote(queue)+`;
		field.dispatchEvent(new Event("change", { bubbles: true }));
	}`))
}

func TestWarningsFollowTheDestination(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed", nil)
	s.create("orders@billing", nil)
	s.create("orders", object{"RedrivePolicy": redrivePolicy("failed")})
	s.fill("orders", 10)
	s.fail("orders")
	b := s.browse()

	changeDestination := func(page string) {
		noWarning := `document.getElementById("copy-warnings").children.length === 0`
		b.await(noWarning)
		b.chooseDestination("orders@billing")
		b.see("#copy-warnings", "The copies for orders@billing also reach the queue orders.")
		b.inspect(page)
		b.chooseDestination("")
		b.await(noWarning)
	}

	b.open(200, "/ui/queues/failed/dead-letters")
	b.click("[data-dialog=redrive]")
	b.await(`performance.getEntriesByType("resource").some(({ name }) => name.includes("/copy-warnings?"))`)
	changeDestination("redrive-all-warning")

	b.open(200, "/ui/queues/failed/messages/redrive")
	changeDestination("redrive-warning")
}
