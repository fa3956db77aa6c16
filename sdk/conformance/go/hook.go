package payledger

import (
	"context"
	"strings"
	"sync/atomic"
	"time"
)

// AttemptFactor multiplies the time limit of a first attempt in the conformance suite's copy.
var AttemptFactor atomic.Int64

func init() { AttemptFactor.Store(1) }

// Pretend stops the clock of the client's steering at now, and replaces the measured round trips.
func (c *Client) Pretend(now float64, tripsMS []float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clock = func() time.Time { return time.UnixMilli(int64(now * 1000)) }
	c.measure = func(ctx context.Context, url string, r *reading) {
		c.probe(ctx, url, r, time.Minute)
		for i, node := range c.config.Nodes {
			if strings.TrimSuffix(url, "readyz")+"v1" == node {
				r.trip = time.Duration(tripsMS[i] * 1e6)
			}
		}
	}
}

// Measuring reports whether a measurement runs.
func (c *Client) Measuring() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endSurvey != nil
}

// Measured reports whether a measurement has ever started.
func (c *Client) Measured() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.measuredAt.IsZero()
}

// Together holds payments back while start runs, so that a case knows which ones share a request.
// The conformance suite adds this file to its copy of the library.
func (c *Client) Together(start func()) {
	const slots = 1 << 20
	c.mu.Lock()
	c.payments.free -= slots
	c.mu.Unlock()
	start()
	c.mu.Lock()
	c.payments.free += slots
	c.payments.dispatch()
	c.mu.Unlock()
}
