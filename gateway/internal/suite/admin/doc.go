// Package admin tests what an operator sees and does on the admin port. The admin API's queue summaries, warnings,
// searches, actions on messages and replays belong here, and so do the pages of the web console.
package admin
