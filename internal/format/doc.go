// Package format numbers the formats that the gateways of a deployment share: journal records,
// snapshots, catalog records and peer operations (docs/adr/0050-number-the-format-levels.md).
//
// A deployment has one [Level], which only rises. Each format states the level that introduced it,
// and no gateway writes or sends it at a lower level. The level is also the version of the peer protocol.
//
// The package has only constants and pure functions. The catalog records a deployment's level.
package format
