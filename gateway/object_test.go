package gateway_test

// object is a JSON object of a request or response.
type object = map[string]any
