package shardbus

// This file has the timers for nodes of release 0.3 and earlier, which lack the close feature.

import (
	"context"
	"time"
)

const (
	goodbyePatience = 2 * time.Second
	backlogPatience = 2 * time.Second
)

// goodbyeExpired is true once such a node no longer answers the asks from before its GOODBYE.
func (s *session) goodbyeExpired(now time.Time) bool {
	return !s.welcome.close && now.Sub(s.goodbyeAt) >= goodbyePatience
}

// limitBacklog bounds how long a stopping worker starts handlers for such a node, which may have
// sent it whole mailboxes.
func (s *session) limitBacklog(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.welcome.close {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, backlogPatience)
}
