package report

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/internal/ledger"
)

// check says whether the messages were intact.
func (r *Run) check(v Verdict) string {
	switch {
	case !r.Checked:
		return "check: this scenario does not receive, so delivery is not checked\n"
	case r.Broken() > 0:
		l := r.allLedgers()
		return fmt.Sprintf("check FAILED: lost %d, duplicate %d, redelivered after delete %d, out of order %d, concurrent group %d, corrupt %d, rejected but delivered %d\n",
			l.Lost, l.Duplicates, l.CameBack, l.Disorder, l.GroupTwice, l.Corrupt, l.Unsent)
	case r.Cut != "":
		return fmt.Sprintf("check INCOMPLETE: the run was aborted with %d messages not yet received; loss was not checked\n", r.Ledger.Missing)
	case r.Instance > 0:
		return fmt.Sprintf("check so far: nothing %s; to check for loss, merge the reports of all %d instances (sqsload merge)\n", v.Checks, r.Instances)
	}
	return fmt.Sprintf("check: nothing %s\n", v.Checks)
}

// allLedgers adds up the ledgers of the queue and the topic consumers.
func (r *Run) allLedgers() ledger.Result {
	all := []ledger.Result{r.Ledger}
	for _, reader := range r.Readers {
		all = append(all, reader.Ledger)
	}
	return ledger.Sum(all)
}

// ordered reports whether the order of the queue was checked.
func (r *Run) ordered() bool { return r.FIFO && r.Compared > 0 }

// checkedFaults lists the faults that a run looked for.
func checkedFaults(loss, order bool) string {
	var faults []string
	if loss {
		faults = append(faults, "lost")
	}
	faults = append(faults, "duplicated")
	if order {
		faults = append(faults, "out of order")
	}
	return strings.Join(faults, ", ") + " or corrupt"
}

// unchecked returns a sentence for each check that a reader would expect of a passed run, but that was not made.
func (r *Run) unchecked() (out []string) {
	if r.Cut != "" || r.Broken() > 0 {
		return nil
	}

	// Another instance may have deleted what this one left.
	l := r.Ledger
	if undeleted := l.Received - l.Deleted - l.DeadLettered; undeleted > 0 && r.Instance == 0 {
		out = append(out, fmt.Sprintf("Redelivery was not checked for %d of the messages, which were left undeleted or whose delete failed.", undeleted))
	}
	if r.FIFO && !r.ordered() {
		out = append(out, "Order was not checked, as far as the report shows: it records no comparison between two messages of one group.")
	}
	if r.Topic != nil && r.Topic.Readers == 0 && r.Scenario == "mixed" {
		out = append(out, "Topic API reads were not checked: no topic reader ran. Add --topic-readers.")
	}
	if r.Topic != nil && r.Topic.Writers == 0 {
		out = append(out, "Topic API writes were not checked: no topic writer ran. Add --topic-writers, or a --topic-share above 0.")
	}
	return out
}
