package catalog

// HasQueue is [Catalog.Has] for any spelling of a queue's name. It does not ask the server.
func (s SNS) HasQueue(name string) bool {
	if s.c.Has(name) {
		return true
	}
	canonical, _, _, err := s.c.names.parse(name)
	return err == nil && s.c.Has(canonical)
}
