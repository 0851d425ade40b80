// Package ui tests the web console of the built binary in headless Chromium.
package ui

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// patience bounds every wait.
const patience = time.Minute

//go:embed inspect.js
var inspection string

// browser is a Chromium with one tab. The test fails on any error in the tab's console.
type browser struct {
	t    *testing.T
	ctx  context.Context
	base string

	// The browser asks before it leaves unsaved input. It leaves unless stays is set.
	questions atomic.Int64
	stays     atomic.Bool

	mu      sync.Mutex
	allowed []string // parts of the console errors that the test causes
}

func newBrowser(t *testing.T, base string, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.DisableGPU,
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("hide-scrollbars", true),
		chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP "+siteName+" 127.0.0.1, MAP "+serverName+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	options = append(options, more...)
	if path := os.Getenv("CHROMIUM"); path != "" {
		options = append(options, chromedp.ExecPath(path))
	}
	if os.Geteuid() == 0 { // Chromium's sandbox does not start as root.
		options = append(options, chromedp.NoSandbox)
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, closeTab := chromedp.NewContext(allocator)
	b := &browser{t: t, ctx: ctx, base: base, allowed: []string{"htmx:error: timeout"}} // A busy machine delays live updates.
	var watching sync.WaitGroup
	t.Cleanup(func() {
		closeTab()
		stop()
		watching.Wait()
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("cannot start Chromium; install it, or set CHROMIUM to its path: %v", err)
	}
	messages := chromedp.Console(ctx)
	watching.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.Type != "debug" && m.Type != "info" && !b.isAllowed(m.Text) {
				t.Errorf("the browser's console has %s: %s (%s)", m.Type, m.Text, m.URL)
			}
		}
	})
	dialogs := chromedp.Events(ctx, page.JavascriptDialogOpening)
	watching.Go(func() {
		for _, err := range dialogs {
			if err != nil {
				return
			}
			answer := page.HandleJavaScriptDialogParams{Accept: !b.stays.Load()}
			b.questions.Add(1)
			_, _ = chromedp.Call(ctx, page.HandleJavaScriptDialog, answer) // After a failure, the test's next step fails.
		}
	})
	b.emulate(1280, "light")
	return b
}

// allow accepts console errors that contain a text, from now on.
func (b *browser) allow(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allowed = append(b.allowed, text)
}

func (b *browser) isAllowed(message string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.allowed, func(text string) bool { return strings.Contains(message, text) })
}

func run[T any](b *browser, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	out, err := chromedp.Run(ctx, action)
	if err != nil {
		b.t.Fatal(err)
	}
	return out
}

// navigate runs a step that loads a page with the given HTTP status. The page comes from a navigation, or from a form
// that a script posts. If that form fails, its problem must be in view.
func (b *browser) navigate(status int64, step chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if status >= 400 {
		b.allow(fmt.Sprintf("the server responded with a status of %d", status))
	}
	b.script(`window.earlierBody = document.body; performance.clearResourceTimings()`)
	run(b, step)
	b.await(`document.body !== window.earlierBody && document.readyState === "complete"`)

	// A form is posted right after the check of the session.
	got := b.script(`return (window.earlierBody
		? performance.getEntriesByType("resource").filter((e) => e.initiatorType === "fetch").find((_, i, all) => all[i - 1]?.name.endsWith("/session"))
		: performance.getEntriesByType("navigation")[0]).responseStatus`)
	if got != fmt.Sprint(status) {
		b.t.Fatalf("%s has status %s, want %d: %s", b.script(`return location`), got, status, b.text("main"))
	}
	if status >= 400 && b.script(`return !!window.earlierBody`) == "true" {
		b.seeProblemInView()
	}
}

// seeProblemInView waits until an error, or a field with a problem, has the focus. The element and its problem must be
// wholly in the viewport, and not covered. It does not scroll.
func (b *browser) seeProblemInView() {
	b.t.Helper()
	const focused = `document.activeElement`
	inView := focused + `.matches("[role=alert], [aria-invalid]") && [` + focused + `, ...` + focused + `.parentElement.querySelectorAll(":scope > [aria-invalid] ~ .problem")].every((e) => {
		const { top, bottom, left, right } = e.getBoundingClientRect();
		return top >= -1 && bottom <= innerHeight + 1 && e.contains(document.elementFromPoint(left + Math.min((right - left) / 2, 20), (top + bottom) / 2));
	})`
	if !b.eventually(inView) {
		b.t.Fatalf("no problem is in view with the focus, which is on %s",
			b.script(`return `+focused+`.outerHTML.slice(0, 200) + " at y=" + `+focused+`.getBoundingClientRect().top`))
	}
}

func (b *browser) open(status int64, path string) {
	b.t.Helper()
	b.navigate(status, chromedp.Navigate(b.base+path))
}

// follow clicks a link or a button that loads a page.
func (b *browser) follow(status int64, selector string) {
	b.t.Helper()
	b.navigate(status, b.clicking(selector))
}

func (b *browser) click(selector string) {
	b.t.Helper()
	run(b, b.clicking(selector))
}

// clicking clicks by position, because a live update may replace the element meanwhile.
func (b *browser) clicking(selector string) chromedp.Action[chromedp.Void] {
	b.t.Helper()
	at := run(b, chromedp.Evaluate[[2]float64](fmt.Sprintf(`(() => {
		const e = document.querySelector(%s);
		e.scrollIntoView({block: "center"});
		const box = e.getClientRects()[0];
		return [box.x + Math.min(box.width / 2, 20), box.y + box.height / 2];
	})()`, quote(selector))))
	return chromedp.MouseClickXY(at[0], at[1])
}

// fill sets the fields of a form, given as pairs of name and value.
func (b *browser) fill(form string, pairs ...string) {
	b.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		run(b, chromedp.Evaluate[string](fmt.Sprintf(`(() => {
			const field = document.querySelector(%s);
			field.value = %s;
			field.dispatchEvent(new Event("input", {bubbles: true}));
			return field.value;
		})()`, quote(form+" [name="+pairs[i]+"]"), quote(pairs[i+1]))))
	}
}

// submit opens a dialog, fills it in and submits it.
func (b *browser) submit(status int64, dialog string, pairs ...string) {
	b.t.Helper()
	if !run(b, chromedp.Evaluate[bool](`document.getElementById(`+quote(dialog)+`).open`)) {
		b.click("[data-dialog=" + dialog + "]")
	}
	b.fill("#"+dialog, pairs...)
	b.follow(status, "#"+dialog+" .buttons :last-child")
}

// text returns the visible text of all matching elements, with single spaces.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[string](textOf(selector)))
}

// problem waits until a field is marked as invalid, and has a text beside it.
func (b *browser) problem(form, field, want string) {
	b.t.Helper()
	b.see(form+" [name="+field+"][aria-invalid][aria-describedby~=problem-"+field+"] ~ .problem", want)
}

// holds waits until a field has a value.
func (b *browser) holds(form, field, want string) {
	b.t.Helper()
	b.await(`document.querySelector(` + quote(form+" [name="+field+"]") + `).value === ` + quote(want))
}

// link returns the absolute URL of a link.
func (b *browser) link(selector string) string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[string](`document.querySelector(`+quote(selector)+`).href`))
}

func textOf(selector string) string {
	return `[...document.querySelectorAll(` + quote(selector) + `)].filter((e) => e.checkVisibility()).map((e) => e.innerText).join(" ").replace(/\s+/g, " ").trim()`
}

// see waits until the matching elements show a text, also across page loads.
func (b *browser) see(selector, want string) {
	b.t.Helper()
	if !b.eventually(textOf(selector) + `.includes(` + quote(want) + `)`) {
		b.t.Fatalf("%s shows %q, want %q", selector, b.text(selector), want)
	}
}

// await waits until a JavaScript condition holds.
func (b *browser) await(condition string) {
	b.t.Helper()
	if !b.eventually(condition) {
		b.t.Fatalf("%s does not hold: %s", condition, b.text("main"))
	}
}

func (b *browser) eventually(condition string) bool {
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
		if holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("!!("+condition+")")); holds && err == nil {
			return true
		}
	}
	return false
}

func (b *browser) emulate(width int64, scheme string) {
	b.t.Helper()
	run(b, chromedp.EmulateViewport(width, 800))
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.awaitFrame() // Charts follow the width in the next frame.
}

func (b *browser) awaitFrame() {
	b.t.Helper()
	run(b, chromedp.Evaluate[chromedp.Void](`new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))`, chromedp.EvalAwaitPromise))
}

// awaitWarnings waits for the warnings that a dialog loads when it opens, because they move its buttons.
func (b *browser) awaitWarnings() {
	b.t.Helper()
	b.awaitFrame()
	b.await(`!document.querySelector("dialog .htmx-request")`)
}

// inspect checks the page at both widths. If SCREENSHOTS names a directory, it saves the page there
// in both color schemes.
func (b *browser) inspect(name string) {
	b.t.Helper()
	schemes := []string{"light"}
	if os.Getenv("SCREENSHOTS") != "" {
		schemes = []string{"dark", "light"}
	}
	for _, width := range []int64{390, 1280} {
		for _, scheme := range schemes {
			b.emulate(width, scheme)
			b.screenshot(fmt.Sprintf("%s-%d-%s", name, width, scheme))
		}
		for _, fault := range b.faults() {
			b.t.Errorf("%s at %d px: %s", name, width, fault)
		}
	}
}

// screenshot saves the page if SCREENSHOTS names a directory.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	b.save(name, chromedp.FullScreenshot(100))
}

// screenshotViewport is like screenshot, but saves only what is in view.
func (b *browser) screenshotViewport(name string) {
	b.t.Helper()
	b.save(name, chromedp.CaptureScreenshot())
}

func (b *browser) save(name string, capture chromedp.Action[[]byte]) {
	b.t.Helper()
	dir := os.Getenv("SCREENSHOTS")
	if dir == "" {
		return
	}
	if err := cmp.Or(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name+".png"), run(b, capture), 0o644)); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) faults() []string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[[]string](inspection))
}

// quote returns a JavaScript string.
func quote(s string) string {
	text, _ := json.Marshal(s) // Every string can be encoded.
	return string(text)
}
