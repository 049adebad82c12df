//go:build !linux

package shardbus

import "time"

func pauseThread(duration time.Duration) {
	for began := uptime(); uptime()-began < duration; {
	}
}
