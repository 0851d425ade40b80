// Package console implements the web console at /ui/ on the admin port. New returns its handler.
//
// Every page consists of a template and a view, the function that gets the page's data from the
// Gateway. A form posts to the page that shows it, and names an action, which becomes one SQS or SNS
// action, or a call of admin.Editor.
//
// An action reads its form through an input, which collects the problems of all fields. A field that shows a stored value
// has a hidden twin with that value, so that the action changes only what the user has edited. Only a checkbox answers
// a question. static/forms.js shows each problem and checkbox at its field, and sends the unsaved input of the other forms
// along, to restore it on the next page. htmx posts a form and disables the page until the response.
// A broken connection leaves the page as it was.
//
// Long searches and bulk actions run in steps, each of which is a request that carries the progress. A confirmation
// page stores the positions of the messages that it counts in its form, and the action applies only to those
// messages. htmx requests the steps of a search, and polls a page to replace its live parts.
//
// The Content-Security-Policy allows no inline script or style, and templates pass all client-supplied
// text through the functions line or lines. All links are relative.
//
// static/htmx.min.js is dist/htmx.min.js of the npm package htmx.org 4.0.2, unchanged.
//
// The only state is the history of queue depths, sends, splits, topic loads and readers. The sampler fills it
// from one goroutine that follows the queues in use, and from a bounded number of goroutines that count
// or describe queues for a page. Close joins them. Counting never loads a queue or keeps it loaded, and
// adds no work to SQS requests. history.mu is never held during a call to the Gateway.
package console
