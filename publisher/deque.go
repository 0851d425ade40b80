package publisher

import "container/list"

// deque is a typed list.List. Removal takes constant time, so many callers can cancel at once.
// The zero value is empty.
type deque[T any] struct{ list list.List }

func (d *deque[T]) len() int { return d.list.Len() }

func (d *deque[T]) pushBack(value T) *list.Element { return d.list.PushBack(value) }

func (d *deque[T]) pushFront(value T) *list.Element { return d.list.PushFront(value) }

func (d *deque[T]) remove(e *list.Element) { d.list.Remove(e) }

// front panics if d is empty.
func (d *deque[T]) front() T { return d.valueOf(d.list.Front()) }

// all iterates from the front. The loop must not change d.
func (d *deque[T]) all(yield func(T) bool) {
	for e := d.list.Front(); e != nil; e = e.Next() {
		if !yield(d.valueOf(e)) {
			return
		}
	}
}

func (d *deque[T]) valueOf(e *list.Element) T {
	return e.Value.(T) //nolint:errcheck // the list holds only values of T
}
