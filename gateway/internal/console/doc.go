// Package console implements the web console at /ui/ on the admin port. New returns its handler.
//
// Every page is a view, which fills a page from the Gateway, and a template. A form posts to the
// page that shows it, and names an action, which becomes one SQS or SNS action, or a call of
// admin.Editor. Long searches and changes run in steps, each of which is a request that carries the
// progress. A confirmation collects the positions that it counts in its form, and the change applies
// only to those. htmx requests the steps of a search, and polls a page to replace its live parts.
//
// The Content-Security-Policy allows no inline script or style, and templates pass every text of a
// client through the functions line or lines. All links are relative.
//
// static/htmx.min.js is dist/htmx.min.js of the npm package htmx.org 2.0.11, unchanged.
//
// The only state is the history of queue depths, sends, splits and topic loads. The sampler fills it from one goroutine that
// follows the queues in use, and from a bounded number that count or describe queues for a page. Close joins
// them. Counting never opens a queue or keeps it open, and adds no work to SQS requests.
// history.mu is never held during a call to the Gateway.
package console
