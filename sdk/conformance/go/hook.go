package payledger

import "sync/atomic"

// AttemptFactor multiplies the time limit of a first attempt in the conformance suite's copy.
var AttemptFactor atomic.Int64

func init() { AttemptFactor.Store(1) }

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
