package payledger

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"time"
)

const (
	attemptTime    = 2 * time.Second
	attemptTimeMax = 64 * time.Second
	pollTime       = 10 * time.Second
	backoffMin     = 50 * time.Millisecond
	backoffMax     = time.Second
	generationMin  = 250 * time.Millisecond // so that a stream of errors causes few handshakes
)

// hangUp is how a node that expects TLS answers a request without it.
var hangUp = regexp.MustCompile(`(?m)^  http:.*(closed|reset|broken)`)

// flight retries one call, or several coalesced payments, until all have ended.
// Its methods need Client.mu, and release it while they wait.
type flight struct {
	*Client
	lane    *lane
	calls   []*call
	attempt *attempt
	limit   time.Duration      // of the next attempt
	ctx     context.Context    // ends when the last caller leaves
	stop    context.CancelFunc // ends ctx
}

// leave ends a call's part in its flight. The request goes on while another call waits for it.
func (c *call) leave(timedOut bool) {
	f := c.flight
	if f == nil {
		return
	}
	shared := false
	for i := len(f.calls) - 1; i >= 0 && !shared; i-- {
		shared = f.calls[i] != c && !f.calls[i].ended
	}
	if a := f.attempt; a != nil {
		if shared || a.seal() {
			c.suspect()
		}
		// Without this, a client whose deadlines are short would never leave a stalled node.
		if !shared && timedOut {
			f.blame(a, &failure{text: a.silence() + " before the deadline"})
		}
	}
	if !shared {
		f.stop()
	}
}

// expire ends a call whose deadline has passed.
func (c *Client) expire(one *call) {
	reason := fmt.Sprintf("no final answer within %v",
		one.deadline.Sub(one.started).Round(time.Millisecond))
	if one.flight == nil {
		reason += " (it was queued behind other calls)"
	}
	one.leave(true)
	// A call that got no reply of its own was held up by what the calls before it got.
	if delay, ok := c.delays[one.method]; ok && one.last == nil && !delay.at.Before(one.started) {
		one.last = delay.err
	}
	c.giveUp(one, reason, context.DeadlineExceeded)
}

// giveUp ends a call with the latest failure of each node.
func (c *Client) giveUp(one *call, reason string, cause error) {
	for _, url := range c.config.Nodes {
		if failed := c.failures[url]; failed != nil {
			reason += "\n  " + url + ": " + failed.text
		}
	}
	if len(c.answered) == 0 && hangUp.MatchString(reason) {
		reason += "\n  If the nodes use TLS, use https, and set Config.CA for a private CA."
	}
	one.fail(one.unavailable(CodeUnreachable, reason, cause))
}

func (c *Client) blame(a *attempt, failed *failure) {
	c.failures[a.url] = failed
	c.moveOn(a)
}

// moveOn goes to the next node. Attempts that fail together move the client once.
func (c *Client) moveOn(a *attempt) {
	if c.turn == a.turn {
		c.failOver()
	}
	// Behind a load balancer, only a new connection can reach another node.
	if c.transport == a.transport && time.Since(c.renewed) >= generationMin {
		c.transport, c.renewed = a.transport.Clone(), time.Now()
		go a.transport.CloseIdleConnections() // busy ones close after their reply, or after idleMax
	}
}

func (f *flight) run() {
	nodes := len(f.config.Nodes)
	hopeless := map[string]bool{}
	lost, backoff := 0, backoffMin
	for number := 1; f.prune(); number++ {
		method := f.calls[0].method
		a, failed := f.exchange()
		if f.ctx.Err() != nil {
			return
		}
		var wait time.Duration
		delete(hopeless, a.url)
		if failed != nil {
			f.noteFailure(a, failed)
			// A proxy that has worked may answer anything while no node is ready.
			if failed.permanent && !f.answered[a.url] {
				hopeless[a.url] = true
			}
			if lost++; lost%nodes == 0 {
				wait = backoffMin
			}
		} else {
			lost = 0
			failed, wait = f.noteReply(a)
		}
		if failed == nil || !f.prune() {
			return
		}
		if one := f.calls[0]; one.unrepeatable && one.doubt {
			f.giveUp(one, "no final answer, and a retry could undo a later change", failed.cause)
			return
		}
		if len(hopeless) == nodes || f.calls[0].once {
			for _, one := range f.calls {
				f.giveUp(one, "no node accepts the request", failed.cause)
			}
			return
		}
		if wait > 0 {
			wait = longer(wait, backoff)
			wait += wait / 512 * time.Duration(random(1)[0]) // up to half as much again
			if backoff *= 2; backoff > backoffMax {
				backoff = backoffMax
			}
		}
		f.pause(Retry{Method: method, Node: a.url, Reason: failed.text, Attempt: number, Wait: wait})
	}
}

func (f *flight) noteFailure(a *attempt, failed *failure) {
	f.blame(a, failed)
	f.delays = map[string]delay{}
	for _, one := range f.calls {
		if one.last = nil; a.seal() {
			one.suspect()
		}
	}
}

// noteReply returns the retryable error in a reply, if any, and the least time to wait.
func (f *flight) noteReply(a *attempt) (failed *failure, wait time.Duration) {
	f.answered[a.url] = true
	delete(f.failures, a.url)
	for _, one := range f.calls {
		if one.last == nil {
			continue
		}
		failed = &failure{text: fmt.Sprintf("%s (%s)", one.last.Message, one.last.Data.Code)}
		f.failures[a.url] = failed
		if one.last.isGeneralDelay() {
			f.delays[one.method] = delay{time.Now(), one.last}
		}
		if one.last.Data.Code != CodeOverloaded {
			f.moveOn(a)
		} else {
			f.overloaded()
		}
		if !one.ended {
			wait = longer(wait, longer(one.last.retryAfter(), backoffMin))
		}
	}
	return failed, wait
}

// exchange makes one attempt, and gives its reply to the calls.
func (f *flight) exchange() (*attempt, *failure) {
	f.requests++
	a := &attempt{id: f.requests, turn: f.turn, transport: f.transport,
		url: f.config.Nodes[f.here()]}
	calls, limit := f.calls, f.limit
	if calls[0].poll {
		limit = longer(limit, pollTime)
	}
	if !calls[0].write && f.reached[calls[0].method] < f.floor {
		a.floor = f.floor
	}
	f.attempt = a
	f.mu.Unlock()
	sentLimit := limit
	if calls[0].unrepeatable { // no other attempt can follow once it is sent, so it gets more time
		sentLimit += attemptTimeMax
	}
	ctx, cancel := context.WithTimeout(f.ctx, sentLimit)
	if sentLimit > limit {
		defer time.AfterFunc(limit, func() {
			if !a.seal() {
				cancel()
			}
		}).Stop()
	}
	r, failed := f.post(ctx, a, calls)
	if wasSent := a.seal(); failed != nil && ctx.Err() != nil {
		if !wasSent {
			sentLimit = limit
		}
		failed = &failure{text: fmt.Sprintf("%s within %v", a.silence(), sentLimit)}
		if f.limit < attemptTimeMax {
			f.limit *= 2
		}
	}
	cancel()
	var at position
	if failed == nil && f.steers() {
		at = r.position()
	}
	f.mu.Lock()
	f.attempt = nil
	if failed != nil {
		return a, failed
	}
	if f.steers() {
		f.observe(a, calls[0], r.Error, at)
	}
	if r.Error == nil {
		f.lane.grow()
	}
	if len(calls) > 1 {
		return a, f.share(r, r.items)
	}
	for _, item := range r.items {
		// An item that lacks permission now may have been posted by the attempt that was lost.
		if e := item.Error; e != nil && (e.Data.Retryable || calls[0].doubt && e.Code == accessClass) {
			calls[0].suspect() // the other items may have been executed
			if r = (&reply{Error: e}); e.Data.Retryable {
				break
			}
		}
	}
	f.deliver(calls[0], r)
	return a, nil
}

func requestBody(id, floor int64, calls []*call) []byte {
	const head = `{"jsonrpc":"2.0","id":%d,"method":`
	if len(calls) == 1 {
		method, _ := json.Marshal(calls[0].method)
		return fmt.Appendf(nil, head+`%s,"params":%s}`, id, method, withFloor(calls[0].params, floor))
	}
	size := envelopeBytesMax
	for _, one := range calls {
		size += len(one.params) + 1
	}
	body := fmt.Appendf(make([]byte, 0, size),
		head+`"payment.batch","params":{"mode":"independent","results":"all","items":[`, id)
	for _, one := range calls {
		body = append(append(body, one.params...), ',')
	}
	return append(bytes.TrimSuffix(body, []byte(",")), "]}}"...)
}

func (f *flight) deliver(one *call, r *reply) {
	if one.last = nil; r.Error == nil {
		one.end(r, nil)
	} else {
		one.refuse(r.Error)
	}
}

// prune drops the calls that have ended, and reports whether any remain.
func (f *flight) prune() bool {
	now, open := time.Now(), make([]*call, 0, len(f.calls))
	for _, one := range f.calls {
		if !one.ended && !one.deadline.IsZero() && !now.Before(one.deadline) {
			f.expire(one)
		}
		if !one.ended {
			open = append(open, one)
		}
	}
	f.calls = open
	return len(open) > 0
}

func (f *flight) pause(retry Retry) {
	f.mu.Unlock()
	defer f.mu.Lock()
	if f.config.OnRetry != nil {
		f.config.OnRetry(retry)
	}
	timer := time.NewTimer(retry.Wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-f.ctx.Done():
	}
}

func longer[T ~int64](a, b T) T {
	if a > b {
		return a
	}
	return b
}
