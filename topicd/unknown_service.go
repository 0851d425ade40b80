package topicd

import (
	"fmt"
	"log/slog"
	"strings"
	"time"
)

// unknownServiceInterval is the least time between two warnings about unknown services.
const unknownServiceInterval = time.Minute

// noteUnknownService warns of a call to a gRPC service that the server lacks. YDB's SDKs retry such calls until their
// deadline, so the application may never see the error.
func (s *Server) noteUnknownService(service string) {
	if !s.unknownServiceWarnings.Allow() {
		return
	}

	// The client chooses the name, so it is shortened and reduced to printable ASCII.
	name := strings.Trim(fmt.Sprintf("%+.100q", service), `"`)
	s.log.Warn("a client called a gRPC service that the embedded topic server lacks; it has no queries or transactions",
		slog.String("service", name))
}
