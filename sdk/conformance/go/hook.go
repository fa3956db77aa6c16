package payledger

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
