package shardbus

// ledger counts tells. They are accepted, sent and settled in one order, so totals identify them.
type ledger struct {
	accepted, sent, settled uint64
	lost, reported          uint64
	reason                  *Error // of the last loss
}

func (l *ledger) confirm(upTo uint64) {
	if upTo > l.settled {
		l.settled = upTo
	}
}

func (l *ledger) lose(count uint64, reason *Error) {
	if count > 0 {
		l.lost, l.reason = l.lost+count, reason
	}
}

func (l *ledger) loseUnconfirmed(reason *Error) {
	l.lose(l.sent-l.settled, reason)
	l.settled = l.sent
}
