// Package admission keeps a gateway from using a catalog log with the wrong settings. The log stores only the names of
// queues, so all its gateways must map them to topics with the same queue root and default consumer.
//
// Create a Gate with New, and keep Run running beside the log. The Gate:
//
//   - compares the gateway's settings with the recorded ones, admits the log if they match, and keeps comparing them
//     (admission.go);
//   - records the settings in a log that has none, after checking them against the stored queues (settings_check.go);
//   - checks that no other deployment in the database serves the same queues (neighbors.go);
//   - checks and records the format level, which is the version of the stored formats (level.go).
//
// Run starts one goroutine for the comparison, one for the level, and one that watches older deployments. It returns
// when they have ended. The package has no locks.
package admission
