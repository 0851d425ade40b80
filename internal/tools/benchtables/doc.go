// Benchtables writes the results of "sqsload bench" into the manual. "make bench-tables" runs both.
//
//	benchtables REPORT.json PAGE.md...
//
// It replaces the text between the lines "<!-- table NAME -->" and "<!-- end -->". A table stays as it is if the report lacks
// its benchmark.
package main
