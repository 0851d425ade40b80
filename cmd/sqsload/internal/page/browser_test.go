package page

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testsize"
)

// looks counts in each chart the pixels that are not empty, and puts the result
// where the dump of the page shows it. It then measures the page at the width of a phone.
const looks = `<script>
setTimeout(() => {
  for (const c of document.querySelectorAll(".chart")) {
    const canvas = c.querySelector("canvas"), d = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data;
    let inked = 0;
    for (let i = 3; i < d.length; i += 4) inked += d[i] > 0;
    c.dataset.inked = inked > 500;
  }
  document.body.style.width = "390px";
  dispatchEvent(new Event("resize"));
  setTimeout(() => { document.body.dataset.width = document.body.scrollWidth; }, 100);
}, 100);
</script></body>`

// TestBrowser opens the page as a user does.
func TestBrowser(t *testing.T) {
	testsize.Slow(t)
	browser := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			browser = path
			break
		}
	}
	if browser == "" {
		t.Skip("there is no Chromium on this machine to open the page with")
	}
	t.Parallel()
	for name, runs := range map[string][]*report.Run{"one": {sample(1)}, "two": {sample(1), sample(2)}} {
		dom, console := open(t, browser, strings.Replace(render(t, runs...), "</body>", looks, 1))
		if strings.Contains(console, "CONSOLE") {
			t.Errorf("%s: the console says:\n%s", name, console)
		}
		if !strings.Contains(dom, `data-width="390"`) {
			t.Errorf("%s: the page does not fit 390 px", name)
		}
		want := len(charts(runs))
		values := regexp.MustCompile(`data-values="[1-9][0-9]*"`).FindAllString(dom, -1)
		inked := strings.Count(dom, `data-inked="true"`)
		if len(values) != want || inked != want {
			t.Errorf("%s: %d charts have data and %d are drawn, want %d", name, len(values), inked, want)
		}
	}
}

func open(t *testing.T, browser, html string) (dom, console string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "page.html")
	if err := os.WriteFile(file, []byte(html), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, browser, "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--enable-logging=stderr",
		"--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND", // Chromium makes requests of its own.
		"--user-data-dir="+filepath.Join(dir, "profile"), "--virtual-time-budget=2000", "--dump-dom", "file://"+file)
	var out, complaints bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &complaints
	if err := cmd.Run(); err != nil {
		t.Fatalf("the browser: %v\n%s", err, complaints.String())
	}
	return out.String(), complaints.String()
}
