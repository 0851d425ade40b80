package uplot

import _ "embed" // for go:embed

// Script defines the global uPlot.
//
//go:embed uPlot.iife.min.js
var Script string

// Style is the style sheet that Script needs.
//
//go:embed uPlot.min.css
var Style string

// License is the MIT license, which must accompany every copy.
//
//go:embed LICENSE
var License string
