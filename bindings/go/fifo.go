package shardbus

// fifo is a queue that reuses its memory, and keeps nothing that has left it.
type fifo[T any] struct {
	buffer []T
	head   int
}

func (q *fifo[T]) len() int   { return len(q.buffer) - q.head }
func (q *fifo[T]) items() []T { return q.buffer[q.head:] }

func (q *fifo[T]) push(item T) {
	if len(q.buffer) == cap(q.buffer) { // append then copies only what is still queued
		q.buffer, q.head = q.items(), 0
	}
	q.buffer = append(q.buffer, item)
}

func (q *fifo[T]) pop() (item T) {
	item, q.buffer[q.head] = q.buffer[q.head], item
	if q.head++; q.len() == 0 {
		q.buffer, q.head = q.buffer[:0], 0
	}
	return item
}
