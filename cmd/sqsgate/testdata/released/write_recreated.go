//go:build ignore

package main

// fillRecreated deletes a queue and creates it again, while a second queue keeps their topic. The new queue must start
// at the deletion, and the second queue must deliver everything.
func (w *writer) fillRecreated(prefix string) {
	name := prefix + "-recreated"
	other := name + "@other"
	w.create(name, object{})
	w.create(other, object{})

	before := w.send(name, "visible", object{})
	w.call("DeleteQueue", name, object{}, nil)
	w.create(name, object{})
	after := w.send(name, "visible", object{"MessageBody": "sent to the new " + name})

	w.Queues[other].Messages = []*message{before, after}
}
