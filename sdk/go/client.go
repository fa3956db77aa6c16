// Package payledger is the client library for payledger, a replicated double-entry ledger.
//
// A Client retries with the same payment id, fails over between nodes, keeps amounts exact, and
// reports when an outcome is unknown. Cancelling a context stops the wait, not the payment.
package payledger

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

const warningsMax = 100 // distinct ones in the life of a client

// timers holds only timers that have never fired, so their channels are empty.
var timers = sync.Pool{New: func() any { return time.NewTimer(math.MaxInt64) }}

// Client is a client of one cluster, and is safe for concurrent use. Create one and share it,
// because only the payments of one client are coalesced. It connects on first use.
type Client struct {
	Services
	config  Config
	wrapped http.RoundTripper // nil without Config.WrapTransport
	closing chan struct{}
	running sync.WaitGroup
	scales  sync.Map

	mu                     sync.Mutex
	plain, payments, polls *lane
	turn                   int             // only grows, and selects the node in use
	transport              *http.Transport // the current generation of connections
	renewed                time.Time       // when that generation began
	requests               int64
	answered               map[string]bool     // the nodes that have ever replied
	failures               map[string]*failure // of each node that has not served a request since
	delays                 map[string]delay    // by method
	warned                 map[string]bool
	steering
}

// delay is the latest error that held up all calls of a method.
type delay struct {
	at  time.Time
	err *RPCError
}

// NewWithKey returns a client that uses this API key and no other. An empty key is ErrInvalid.
func NewWithKey(key string, config Config) (*Client, error) {
	if strings.TrimSpace(key) == "" {
		return nil, invalid("the key is empty; NewWithKey does not fall back to PAYLEDGER_KEY")
	}
	config.key, config.Anonymous = key, false
	return New(config)
}

// New returns a client with the key in PAYLEDGER_KEY, or ErrInvalid if the configuration is wrong.
func New(config Config) (*Client, error) {
	trust, err := config.complete()
	if err != nil {
		return nil, err
	}
	c := &Client{config: config, closing: make(chan struct{}), turn: int(random(1)[0]),
		answered: map[string]bool{}, failures: map[string]*failure{}, delays: map[string]delay{},
		warned: map[string]bool{}}
	if config.InOrder {
		c.turn = 0
	}
	c.steering = steering{clock: time.Now, readings: make([]reading, len(config.Nodes)),
		home: c.turn % len(config.Nodes), interval: intervalMin, pauseTime: intervalMin,
		measure: func(ctx context.Context, url string, r *reading) { c.probe(ctx, url, r, surveyTime) }}
	c.Services = newServices(c)
	c.transport = &http.Transport{TLSClientConfig: trust, IdleConnTimeout: idleMax,
		DialContext: (&net.Dialer{Timeout: attemptTimeMax}).DialContext, DisableCompression: true,
		TLSHandshakeTimeout: attemptTimeMax, MaxIdleConnsPerHost: requestsMax + paymentRequestsMax}
	if config.WrapTransport != nil {
		if c.wrapped = config.WrapTransport(currentTransport{c}); c.wrapped == nil {
			return nil, invalid("WrapTransport returned nil")
		}
	}
	c.plain = &lane{client: c, free: requestsMax}
	c.polls = &lane{client: c, free: math.MaxInt}
	c.payments = &lane{client: c, free: paymentRequestsMax, coalesces: true, itemLimit: batchItemsMax}
	if config.DisableCoalescing {
		c.payments = c.plain
	}
	return c, nil
}

// Format prints the client without its key.
func (c *Client) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "payledger.Client%v", c.config.Nodes) }

// Close ends Follow loops, rejects new calls, waits for running calls, and closes the connections.
// It always returns nil.
func (c *Client) Close() error {
	c.mu.Lock()
	if !c.closed() {
		close(c.closing)
	}
	if c.endSurvey != nil {
		c.endSurvey()
	}
	c.mu.Unlock()
	c.running.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.transport.CloseIdleConnections()
	return nil
}

func (c *Client) closed() bool {
	select {
	case <-c.closing:
		return true
	default:
		return false
	}
}

// Call calls any method, also one that is newer than this library. It encodes params and decodes
// into result with encoding/json. Either may be nil.
func (c *Client) Call(ctx context.Context, method string, params, result any) error {
	if method == "session.login" || method == "event.subscribe" || method == "event.unsubscribe" {
		return invalid("%s cannot be called directly; use NewWithKey or Follow", method)
	}
	one, err := newCall(method, params)
	if err != nil {
		return err
	}
	return c.do(ctx, one, c.config.Timeout, result)
}

// Scale returns the number of decimals of a currency. The result is cached.
func (c *Client) Scale(ctx context.Context, code string) (int, error) {
	if scale, ok := c.scales.Load(code); ok {
		return scale.(int), nil
	}
	currencies := c.Currency.List(ctx, CurrencyListParams{})
	for currencies.Next() {
		currency := currencies.Row()
		if c.scales.Store(currency.Code, currency.Scale); currency.Code == code {
			return currency.Scale, nil
		}
	}
	if err := currencies.Err(); err != nil {
		return 0, err
	}
	return 0, &Error{Kind: ErrRefused, Code: CodeCurrencyNotFound,
		Message: "the ledger has no currency " + code}
}

func invoke[Result any](ctx context.Context, c *Client, method string, params any) (*Result, error) {
	var result *Result
	if err := c.Call(ctx, method, params, &result); err != nil {
		return nil, err
	}
	return result, nil
}

// do runs a call to its end. The timeout applies unless it is 0, or the context's deadline does.
func (c *Client) do(ctx context.Context, one *call, timeout time.Duration, result any) error {
	var expired <-chan time.Time
	one.started, one.values = time.Now(), ctx
	if deadline, ok := ctx.Deadline(); ok && !one.follows {
		one.deadline = deadline
	} else if timeout > 0 {
		timer := timers.Get().(*time.Timer)
		timer.Reset(timeout)
		defer func() {
			if timer.Stop() {
				timers.Put(timer)
			}
		}()
		one.deadline, expired = one.started.Add(timeout), timer.C
	}
	if err := ctx.Err(); err != nil {
		return one.unavailable(CodeAborted, err.Error(), err)
	}
	if !c.admit(one) {
		return one.unavailable(CodeClosed, "the client is closed", nil)
	}
	c.await(ctx, one, expired)
	c.running.Done()
	if _, own := result.(**PaymentCreateResult); own {
		defer c.resume(one)
	} else {
		c.resume(one) // the caller's own UnmarshalJSON may block
	}
	if one.err != nil {
		return one.err
	}
	if paid, ok := result.(**PaymentCreateResult); ok && paid != nil && one.reply.paid != nil {
		*paid = one.reply.paid
		return nil
	}
	if !one.write && bytes.Contains(one.reply.Result, []byte(`"provisional"`)) {
		var note struct{ Warning string }
		if json.Unmarshal(one.reply.Result, &note) == nil && note.Warning != "" {
			c.warn(one.method + ": " + note.Warning)
		}
	}
	if err := unlessEnded(one.method, one.reply.Result); err != nil || result == nil {
		return err
	}
	if err := json.Unmarshal(one.reply.Result, result); err != nil {
		failed := one.unavailable(CodeUnreachable, "cannot decode the result: "+err.Error(), nil)
		if one.write {
			return one.unknown(failed)
		}
		return failed
	}
	return nil
}

func (c *Client) admit(one *call) bool {
	if one.lane = c.plain; one.method == "payment.create" {
		one.lane = c.payments
	} else if one.poll {
		one.lane = c.polls
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed() {
		return false
	}
	c.running.Add(1)
	one.lane.queue = append(one.lane.queue, one)
	one.lane.dispatch()
	return true
}

func (c *Client) resume(one *call) {
	if one.lane.coalesces && one.lane.waking.Add(-1) == 0 {
		c.mu.Lock()
		defer c.mu.Unlock()
		one.lane.dispatch()
	}
}

// await returns when the call has ended, and ends it if the caller stops waiting first.
func (c *Client) await(ctx context.Context, one *call, expired <-chan time.Time) {
	var closing <-chan struct{}
	if one.follows {
		closing = c.closing
	}
	var ending *Error
	select {
	case <-one.done:
		return
	case <-expired:
	case <-ctx.Done():
		if one.follows || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			ending = one.unavailable(CodeAborted, ctx.Err().Error(), ctx.Err())
		}
	case <-closing:
		ending = one.unavailable(CodeClosed, "the client is closed", nil)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if one.ended {
		return
	}
	if ending == nil {
		c.expire(one)
	} else {
		one.leave(false)
		one.fail(ending)
	}
}

func (c *Client) warn(text string) {
	c.mu.Lock()
	fresh := !c.warned[text] && len(c.warned) < warningsMax
	if fresh {
		c.warned[text] = true
	}
	c.mu.Unlock()
	if fresh {
		c.config.OnWarning(text)
	}
}
