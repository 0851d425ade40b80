// Package page renders one run, or a comparison of two, as a self-contained HTML
// file. The file embeds the chart library, uPlot, and loads nothing.
//
// The Go code computes each chart as a list of lines over a common axis. The page's
// script only passes those lists to uPlot. All data from a run is escaped by
// html/template.
package page
