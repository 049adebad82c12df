package shardbus

import "time"

// pauseWatch blames the end of a worker's session on a pause only if that was long and recent
// enough. Its zero value never does.
type pauseWatch struct {
	interval, allowed, paused time.Duration
	ticked, resumed           time.Time
}

func newPauseWatch(interval, maxPause time.Duration, now time.Time) pauseWatch {
	w := pauseWatch{interval: interval, allowed: silentPings * interval, ticked: now}
	if interval > 0 && maxPause > w.allowed {
		w.allowed = maxPause
	}
	return w
}

func (w *pauseWatch) tick(now time.Time) {
	// The silence may have begun up to one interval before the pause.
	if gap := now.Sub(w.ticked); gap >= w.allowed-w.interval {
		w.paused, w.resumed = gap, now
	}
	w.ticked = now
}

func (w *pauseWatch) explain(end *Error, now time.Time) *Error {
	if w.tick(now); now.Sub(w.resumed) >= w.allowed {
		return end
	}
	return fail(end.Code, "%s: this worker was paused for %v, and the node allows %v of silence; "+
		"raise Config.MaxPause", end.Text, w.paused.Round(time.Millisecond), w.allowed)
}
