package payledger

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	repliesMin   = 10 // before the first measurement, so that a short program has none
	intervalMin  = 2 * time.Second
	intervalMax  = 30 * time.Second
	pauseMax     = 5 * time.Minute
	overloadTime = time.Minute
	marginMin    = 2 * time.Millisecond
	surveyTime   = 1500 * time.Millisecond
	samples      = 5 // on one connection; the fastest counts
	pageBytesMax = 4096
)

// steering chooses the node of a client. sdk/conformance/cases_steering.py states the rule.
// Client.mu guards it.
type steering struct {
	clock                                 func() time.Time
	measure                               func(context.Context, string, *reading)
	endSurvey                             context.CancelFunc // nil unless a measurement runs
	readings                              []reading
	home                                  int // where failover alone would have put the client
	due, measuredAt, movedAt, pausedUntil time.Time
	interval, pauseTime                   time.Duration
	writes, moved                         bool
	replies                               int64
	seen                                  position
	floor                                 int64            // the highest seq from nodes it has moved away from
	reached                               map[string]int64 // the floor that each method has had a result for
}

// reading is what one address has answered.
type reading struct {
	trip             time.Duration
	ready, leads     bool
	opaque, balanced bool // it does not say which node it is, or has been several
	name             string
}

type position struct{ Seq, Term int64 }

func (p *position) include(other position) {
	*p = position{longer(p.Seq, other.Seq), longer(p.Term, other.Term)}
}

func (r *reply) position() (p position) {
	switch {
	case r.Error != nil:
		p = position{r.Error.Data.Seq, r.Error.Data.Term}
	case r.paid != nil:
		p = position{r.paid.Seq, r.paid.Term}
	case r.Result == nil: // scanPayments keeps only the items
		for i := range r.items {
			p.include(r.items[i].position())
		}
	default:
		_ = json.Unmarshal(r.Result, &p) // not every result has them
	}
	return p
}

func (c *Client) steers() bool { return len(c.config.Nodes) > 1 && !c.config.InOrder }

func (c *Client) here() int { return c.turn % len(c.readings) }

// observe learns from a reply, and starts a measurement if one is due.
func (c *Client) observe(a *attempt, one *call, e *RPCError, at position) {
	now := c.clock()
	if a.turn != c.turn && c.moved {
		c.floor = longer(c.floor, at.Seq)
	} else if a.floor > 0 && e == nil {
		c.reached[one.method] = a.floor
	}
	if at.Term > c.seen.Term {
		c.interval, c.due = intervalMin, c.measuredAt.Add(intervalMin)
	}
	c.seen.include(at)
	if e != nil && e.Data.Code == CodeOverloaded {
		c.overloaded()
	}
	if one.write && !c.writes && c.endSurvey == nil {
		c.due = now
	}
	c.writes = c.writes || one.write
	c.replies++
	if c.replies < repliesMin || c.endSurvey != nil || c.closed() || e != nil && e.Data.Retryable ||
		now.Before(c.due) || now.Before(c.pausedUntil) {
		return
	}
	c.measuredAt, c.due = now, now.Add(c.interval-c.interval/1024*time.Duration(random(1)[0]))
	if c.interval *= 4; c.interval > intervalMax {
		c.interval = intervalMax
	}
	var ctx context.Context
	ctx, c.endSurvey = context.WithCancel(context.Background())
	go c.survey(ctx, c.transport.Clone(), c.readings)
}

// surveyTransport is the context key of a measurement's own connections.
type surveyTransport struct{}

func (c *Client) survey(ctx context.Context, own *http.Transport, before []reading) {
	own.TLSHandshakeTimeout = surveyTime
	ctx = context.WithValue(ctx, surveyTransport{}, own)
	readings := make([]reading, len(before))
	var probes sync.WaitGroup
	for i, old := range before {
		readings[i] = reading{name: old.name, balanced: old.balanced}
		probes.Add(1)
		go func(i int) {
			defer probes.Done()
			defer func() { _ = recover() }() // a wrapper may expect a body, or a caller's context
			c.measure(ctx, strings.TrimSuffix(c.config.Nodes[i], "v1")+"readyz", &readings[i])
		}(i)
	}
	probes.Wait()
	own.CloseIdleConnections()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endSurvey()
	c.endSurvey = nil
	if !c.closed() && !c.measuredAt.Before(c.pausedUntil) {
		c.moveTo(c.choose(readings))
	}
}

func (c *Client) probe(ctx context.Context, url string, r *reading, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	transport := c.wrapped
	if transport == nil {
		transport = currentTransport{c}
	}
	for i := 0; i < samples; i++ {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody) // New checked it
		begin := time.Now()
		response, err := transport.RoundTrip(request)
		if err != nil {
			return
		}
		if trip := time.Since(begin); i == 0 || trip < r.trip {
			r.trip = trip
		}
		_, _ = io.CopyN(io.Discard, response.Body, pageBytesMax)
		response.Body.Close()
		role, name := response.Header.Get("Payledger-Role"), response.Header.Get("Payledger-Node")
		if r.ready = response.StatusCode == http.StatusOK && role != ""; !r.ready {
			r.opaque = response.StatusCode != http.StatusServiceUnavailable
			return
		}
		r.balanced = r.balanced || r.name != "" && r.name != name
		r.leads, r.name = role == "leader", name
	}
}

func (c *Client) choose(readings []reading) int {
	here, best, trips := c.here(), time.Duration(-1), map[int]time.Duration{}
	for i, r := range readings {
		old := c.readings[i]
		if old.ready && (!r.ready || old.trip < r.trip) {
			r.trip = old.trip
		}
		usable := r.ready && !r.balanced
		if usable || i == here && old.ready {
			trips[i] = r.trip
		}
		if usable && (best < 0 || r.trip < best) {
			best = r.trip
		}
	}
	c.readings = readings
	if readings[here].opaque || readings[here].balanced || best < 0 {
		return here
	}
	var near, leaders []int
	for i, trip := range trips {
		margin := marginMin + best/8
		if i == here {
			margin *= 2
		}
		if c.writes && readings[i].ready && readings[i].leads && trip-best <= 2*margin {
			leaders = append(leaders, i)
		} else if trip-best <= margin {
			near = append(near, i)
		}
	}
	if leaders != nil {
		near = leaders
	}
	for _, i := range near {
		if i == here {
			return here
		}
	}
	return near[int(random(1)[0])%len(near)]
}

// moveTo moves at once, because blocking calls that overlap have no order.
func (c *Client) moveTo(node int) {
	for ; c.here() != node; c.turn++ {
		c.moved, c.movedAt, c.floor, c.reached = true, c.clock(), c.seen.Seq, map[string]int64{}
	}
}

func (c *Client) pauseFor(span time.Duration) {
	if end := c.clock().Add(span); end.After(c.pausedUntil) {
		c.pausedUntil = end
	}
}

func (c *Client) overloaded() {
	c.pauseFor(overloadTime)
	node := c.home
	for node != c.here() && !c.readings[node].ready {
		node = (node + 1) % len(c.readings)
	}
	c.moveTo(node)
}

func (c *Client) failOver() {
	if c.home == c.here() {
		c.home = (c.home + 1) % len(c.readings)
	}
	c.turn++
	if c.clock().Sub(c.movedAt) > intervalMax {
		c.pauseTime = intervalMin
	} else if c.moved {
		if c.pauseTime *= 2; c.pauseTime > pauseMax {
			c.pauseTime = pauseMax
		}
	}
	if !c.measuredAt.IsZero() {
		c.pauseFor(c.pauseTime)
	}
	c.moved, c.due = false, c.clock()
	c.seen, c.floor = position{}, 0 // the ledger may have been restored
}

// withFloor makes a stale or min_seq read include floor. Invalid parameters stay as they are.
func withFloor(params []byte, floor int64) []byte {
	var fields map[string]json.RawMessage
	var mode struct {
		From   any
		Stale  *bool
		MinSeq *uint64 `json:"min_seq"`
	}
	if floor == 0 || json.Unmarshal(params, &mode) != nil || json.Unmarshal(params, &fields) != nil {
		return params
	}
	if from, _ := mode.From.(float64); from > float64(floor) {
		return params // with min_seq, event.list would wait for that seq
	}
	if mode.MinSeq == nil && mode.Stale != nil && *mode.Stale ||
		mode.Stale == nil && mode.MinSeq != nil && *mode.MinSeq < uint64(floor) {
		delete(fields, "stale")
		fields["min_seq"], _ = json.Marshal(floor)
		if raised, err := encode(fields); err == nil {
			return raised
		}
	}
	return params
}
