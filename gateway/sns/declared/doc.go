// Package declared describes the SNS topics and subscriptions of a configuration file, and checks
// them without a server. The configuration, the importer and the gateway share these types.
package declared
