package load

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/page"
	"sqsgate/cmd/sqsload/report"
)

// shown is a run in the three forms that a user sees. The texts have no markup and no repeated white space.
type shown struct {
	json           *report.Run
	terminal, page string
}

// show renders a run, and checks that its three forms agree on the verdict and the percentiles.
func show(t *testing.T, r *report.Run) shown {
	t.Helper()
	s := render(t, r)

	l := s.json.Ledger
	switch {
	case l.Broken() > 0:
		counts := fmt.Sprintf("check FAILED: lost %d, duplicate %d, redelivered after delete %d, out of order %d,", l.Lost, l.Duplicates, l.CameBack, l.Disorder)
		total := fmt.Sprintf("Check failed: %d violations", l.Broken())
		if !strings.Contains(s.terminal, counts) || !strings.Contains(s.page, total) {
			t.Errorf("want %q and %q:\n%s\n%s", counts, total, s.terminal, s.page)
		}
	case s.json.Cut != "":
		s.expect(t, "loss was not checked", true)
	case !s.json.Checked:
		s.expect(t, "delivery is not checked", true)
	case s.json.Compared > 0:
		s.expect(t, "nothing lost, duplicated, out of order or corrupt", true)
	default:
		s.expect(t, "nothing lost, duplicated or corrupt", true)
	}
	s.expect(t, "check failed", l.Broken() > 0)

	for name, c := range s.json.Calls {
		row := fmt.Sprintf("%s %.0f %.0f %.2f %.2f %.2f %.2f", report.ShownName(name), c.CallsPerSecond, c.MessagesPerSecond, c.MeanMS, c.P50MS, c.P90MS, c.P99MS)
		s.expect(t, row, true)
	}
	return s
}

func render(t *testing.T, r *report.Run) shown {
	t.Helper()
	var terminal strings.Builder
	if err := r.Text(&terminal); err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(t.TempDir(), "report.json")
	if err := report.Write(file, r); err != nil {
		t.Fatal(err)
	}
	stored, err := report.Read(file)
	if err != nil {
		t.Fatal(err)
	}

	html, err := page.New(stored)
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(string(html), "<body>")
	body, _, _ = strings.Cut(body, "<footer>")

	separators := regexp.MustCompile(`(<[^>]*>|\s)+`)
	return shown{stored, separators.ReplaceAllString(terminal.String(), " "), separators.ReplaceAllString(body, " ")}
}

// expect checks that both the terminal and the page have a phrase, in any case, or that neither has it.
func (s shown) expect(t *testing.T, phrase string, want bool) {
	t.Helper()
	for _, text := range []string{s.terminal, s.page} {
		if strings.Contains(strings.ToLower(text), strings.ToLower(phrase)) != want {
			t.Errorf("want %q: %t\n%s", phrase, want, text)
		}
	}
}
