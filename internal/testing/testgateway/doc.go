// Package testgateway runs a gateway in memory for the tests and examples of the client libraries.
// Only tests import it.
//
// The AWS SDK reaches the gateway through a real HTTP server on pipes, so everything works in a
// synctest bubble. Clients stay valid when the gateway is killed and restarted.
package testgateway
