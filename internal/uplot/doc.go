// Package uplot embeds the chart library uPlot 1.6.32 (https://github.com/leeoniya/uPlot) for the
// console and the reports of sqsload. The files are those of the npm package uplot, unchanged.
package uplot
