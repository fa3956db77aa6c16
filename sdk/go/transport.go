package payledger

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

const (
	accessClass      = -32013 // the JSON-RPC code of errors about keys and permissions
	unavailableClass = -32014
	idleMax          = 30 * time.Second
	replyBytesMax    = 16 << 20
)

var (
	// nodeRejection is how a node rejects a request without reading it. A status alone proves
	// nothing, because a proxy can turn the 502 after an executed request into any other status.
	nodeRejection = regexp.MustCompile(`^this (Host header|origin) is not allowed`)
	anyKey        = regexp.MustCompile(`plk1_[\w-]*`)
	blanks        = regexp.MustCompile(`[\s\p{Cc}]+`)
)

// reply is a JSON-RPC response, or one item in the result of a batch.
type reply struct {
	ID     *int64
	Result json.RawMessage
	Error  *RPCError
	items  []reply              // of a batch
	paid   *PaymentCreateResult // Result, if it is already decoded
}

// decodeReply returns nil unless data is a valid reply to the calls.
func decodeReply(data []byte, calls []*call) *reply {
	if len(calls) > 1 {
		if r := scanPayments(data, len(calls)); r != nil {
			return r
		}
	}
	r := new(reply)
	if json.Unmarshal(data, r) != nil || !r.valid() {
		return nil
	}
	var batch struct{ Results, Refused []reply }
	if r.Error == nil && (len(calls) > 1 || calls[0].method == "payment.batch") &&
		json.Unmarshal(r.Result, &batch) != nil {
		return nil
	}
	if r.items = batch.Results; len(calls) == 1 {
		r.items = append(r.items, batch.Refused...)
	}
	return r
}

// valid reports whether there is a result, or an error that says what became of the request.
func (r *reply) valid() bool {
	if r.Error != nil {
		return r.Error.Data.Code != ""
	}
	return bytes.HasPrefix(r.Result, []byte("{"))
}

// isGeneralDelay reports whether the node takes no such request now, whatever it contains.
func (e *RPCError) isGeneralDelay() bool {
	return e.Code == unavailableClass && e.Data.Code != CodeNotSupportedYet
}

// failure is an attempt that ended without a usable reply.
type failure struct {
	text      string
	permanent bool // this node would fail in the same way again
	cause     error
}

// The states of an attempt.
const (
	connecting int32 = iota
	sent             // the request may have reached a node
	unsent           // it has not reached one, and never will
)

// attempt is one HTTP request.
type attempt struct {
	id        int64
	turn      int
	floor     int64 // the seq that this read must include after a move
	url       string
	transport *http.Transport
	state     atomic.Int32
}

// seal stops a request that has not left yet from leaving, and reports whether it has left.
func (a *attempt) seal() bool {
	a.state.CompareAndSwap(connecting, unsent)
	return a.state.Load() == sent
}

func (a *attempt) silence() string {
	if a.seal() {
		return "no reply"
	}
	return "no connection"
}

// currentTransport is what Config.WrapTransport wraps. It follows the generations of connections.
type currentTransport struct{ client *Client }

func (t currentTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if own, ok := request.Context().Value(surveyTransport{}).(*http.Transport); ok {
		return own.RoundTrip(request)
	}
	t.client.mu.Lock()
	transport := t.client.transport
	t.client.mu.Unlock()
	return transport.RoundTrip(request)
}

// withValues adds the values of a caller's context, but not its end.
type withValues struct {
	context.Context
	values context.Context
}

func (w withValues) Value(key any) any {
	if value := w.Context.Value(key); value != nil {
		return value
	}
	return w.values.Value(key)
}

func (c *Client) roundTrip(request *http.Request, a *attempt, calls []*call) (*http.Response, error) {
	if c.wrapped == nil {
		return a.transport.RoundTrip(request)
	}
	if !a.state.CompareAndSwap(connecting, sent) { // a wrapper may send it by any route
		return nil, context.Canceled
	}
	if len(calls) == 1 {
		request = request.WithContext(withValues{request.Context(), calls[0].values})
	}
	return c.wrapped.RoundTrip(request)
}

// post sends one request. It follows no redirect, and never retries.
func (c *Client) post(ctx context.Context, a *attempt, calls []*call) (*reply, *failure) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) {
			if a.state.CompareAndSwap(connecting, sent); a.state.Load() == unsent {
				info.Conn.Close()
			}
		},
	})
	body := requestBody(a.id, a.floor, calls)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, a.url, bytes.NewReader(body))
	if err != nil {
		return nil, networkFailure(err)
	}
	request.Header.Set("Content-Type", "application/json")
	if c.config.key != "" {
		request.Header.Set("Authorization", "Bearer "+c.config.key)
	}
	response, err := c.roundTrip(request, a, calls)
	if err != nil {
		return nil, networkFailure(err)
	}
	defer response.Body.Close()
	var buffer bytes.Buffer
	if size := response.ContentLength; size > 0 && size <= replyBytesMax {
		buffer.Grow(int(size) + bytes.MinRead)
	}
	if _, err := buffer.ReadFrom(io.LimitReader(response.Body, replyBytesMax)); err != nil {
		return nil, networkFailure(err)
	}
	if r := decodeReply(buffer.Bytes(), calls); r != nil &&
		(r.ID == nil && r.Error != nil || r.ID != nil && *r.ID == a.id) {
		return r, nil
	}
	status, page := response.StatusCode, buffer.String()
	rejected := status >= 300 && status < 500
	if rejected && nodeRejection.MatchString(page) {
		a.state.Store(unsent)
	}
	// A proxy's error page may quote the request's headers.
	page = strings.TrimSpace(blanks.ReplaceAllString(anyKey.ReplaceAllString(page, "[key]"), " "))
	if status == http.StatusOK || page == "" {
		page = "not a JSON-RPC reply"
	}
	return nil, &failure{text: fmt.Sprintf("HTTP %d: %.200s", status, page),
		permanent: rejected && status != 408 && status != 429}
}

func networkFailure(err error) *failure {
	text := err.Error()
	switch {
	case anyKey.MatchString(text): // a malformed response may quote the request
		return &failure{text: anyKey.ReplaceAllString(text, "[key]")}
	case strings.Contains(text, "x509: "):
		return &failure{"certificate rejected: " + text + "; check the CA and the host name", true, err}
	case strings.Contains(text, "does not look like a TLS handshake"):
		return &failure{"the node does not use TLS; use http, without a CA", true, err}
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		text = "the connection was closed"
	}
	return &failure{text: text, cause: err}
}
