package ui

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// startReader runs a program that reads the topic orders as the consumer ledger, and returns the function that kills it.
func (s *server) startReader(program string) (kill func()) {
	s.t.Helper()
	cmd := exec.Command(program, "-ydb=grpc://"+s.Topic+"/local", "-topic=orders", "-consumer=ledger")
	cmd.Stderr, cmd.Env = s.t.Output(), []string{}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // It may have exited.
		_ = cmd.Wait()         // It reports the signal.
	})
	s.t.Cleanup(kill)
	return kill
}

func TestReaderFromRunningToStopped(t *testing.T) {
	t.Parallel()
	reader := filepath.Join(t.TempDir(), "reader")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../../examples", "-o", reader, "./reader")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("cannot build the reader: %v\n%s", err, out)
	}

	for name, startServer := range map[string]func(*testing.T) *server{
		"default": func(t *testing.T) *server { return serveAlone(t, testedBinary(), storage(t)...) },
		"cloud": func(t *testing.T) *server {
			flags := append(storage(t), "--topicd-profile=cloud")
			return servePair(t, "two", flags)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t)
			s.create("orders", nil)
			kill := s.startReader(reader)
			s.send("orders", "read")

			const row = "#consumers tbody tr:nth-child(2) "
			b := s.browse()
			b.open(http.StatusOK, "/ui/queues/orders")
			b.await(textOf(row+":is(th, .badge, .number)") + ` === "ledger 0 connected"`)

			kill()
			s.send("orders", "paid", "packed", "shipped")
			s.call("PurgeQueue", object{"QueueUrl": "orders"})
			b.follow(http.StatusOK, ".crumb")
			b.see("tbody th", "orders Reader stopped")
			b.inspect("reader-list-" + name)
			b.follow(http.StatusOK, "header [href$=health]")
			b.see("#readers", "The reader ledger is not connected.")
			b.inspect("reader-health-" + name)
			b.open(http.StatusOK, "/ui/queues/orders")
			b.see("#live > .stuck", "Its oldest message in partition 0 has waited for")
			b.see("#live > .stuck", "Start it.")
			b.await(textOf(row+":is(th, .badge, .number)") + ` === "ledger 3 not connected"`)
			b.inspect("reader-queue-" + name)

			b.submit(http.StatusOK, "delete", "confirm", "orders")
			b.see("[role=status]", "Its topic stays for its Topic API readers.")
			b.see("#kept-topics", "ledger not connected")
			b.inspect("reader-kept-" + name)
			b.submit(http.StatusOK, "create", "name", "orders")
			b.see("[role=status]", "get its messages too: ledger.")
			b.inspect("reader-inherited-" + name)

			s.startReader(reader)
			isConnected := textOf(row+":is(th, .badge, .number)") + ` === "ledger 0 connected"`
			b.await(isConnected + ` && !document.querySelector(".stuck")`)
		})
	}
}

func TestDialogsLoadTheirFactsWhenTheyOpen(t *testing.T) {
	t.Parallel()
	s := serveUpgraded(t, storage(t)...)
	s.create("failed", nil)
	s.create("jobs", object{"RedrivePolicy": redrivePolicy("failed")})
	b := s.browse()
	b.open(http.StatusOK, "/ui/queues/failed/dead-letters")
	look := func(dialog, want string) {
		t.Helper()
		b.click("[data-dialog=" + dialog + "]")
		b.see("#"+dialog, want)
		b.awaitWarnings()
	}
	look("delete", "is dropped too")
	b.click("#delete [data-close]")

	s.send("failed", "first", "second", "third")
	s.receive("failed", 600)
	look("redrive", "This tries to move the 2 messages waiting in failed. To move only some, search for them first. "+
		"It does not move the 1 message in flight.")
	b.inspect("redrive-facts")
	b.click("#redrive [data-close]")

	s.addConsumer("failed", "ledger")
	look("delete", "These readers keep the topic: ledger.")
	b.inspect("delete-facts")
	s.create("tasks", object{"RedrivePolicy": redrivePolicy("failed")})
	b.submit(http.StatusBadRequest, "delete", "confirm", "failed")
	b.see("#delete [role=alert]", "has changed since this dialog was opened")
	b.see("#delete", "This is the dead-letter queue of jobs, tasks.")
	b.awaitWarnings()
	b.inspect("delete-changed")
	b.submit(http.StatusOK, "delete", "confirm", "failed")
}

func TestDialogsSayWhenTheirFactsFailToLoad(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("failed", nil)
	s.create("jobs", object{"RedrivePolicy": redrivePolicy("failed")})
	b := s.browse()
	b.allow("htmx:error")
	b.open(http.StatusOK, "/ui/queues/failed/dead-letters")
	b.script(`const online = fetch;
		window.fetch = (...args) => window.outcome?.() ?? online(...args)`)

	for _, outcome := range []string{`Promise.reject(new TypeError("offline"))`, `new Response("", { status: 503 })`} {
		for _, dialog := range []string{"delete", "purge", "redrive"} {
			b.script(`window.outcome = () => ` + outcome)
			b.click("[data-dialog=" + dialog + "]")
			b.see("#"+dialog+"-facts", "could not be updated, and may be out of date")
			b.awaitWarnings()
			if dialog == "redrive" {
				b.see("#copy-warnings", "The warnings for this destination could not be loaded.")
				b.inspect("facts-outdated")
			}
			b.click("#" + dialog + " [data-close]")
			b.awaitFrame()

			b.script(`window.outcome = null`)
			b.click("[data-dialog=" + dialog + "]")
			b.await(`!document.querySelector(".outdated")`)
			b.awaitWarnings()
			b.click("#" + dialog + " [data-close]")
			b.awaitFrame()
		}
	}
}
