package payledger

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
)

const (
	requestsMax        = 64 // in flight, not counting coalesced payments and polls
	paymentRequestsMax = 4
	batchItemsMax      = 1000
	batchBytesMax      = 512 << 10
	batchLegsMax       = 4096 // keeps replies below 4 MiB, above which the node omits balances
	rateRetryMS        = 100  // as in the node's own "overloaded"
)

// lane queues calls, limits the requests in flight, and coalesces payments. Client.mu guards it.
type lane struct {
	client    *Client
	free      int
	coalesces bool
	itemLimit int
	starting  bool // a goroutine is about to take calls
	queue     []*call
	halves    [][]*call // of rejected batches; each is sent by itself, before the queue
	// waking counts callers that have their answer but have not run yet. Their next payments share a batch.
	waking atomic.Int32
}

// dispatch starts a flight if calls wait and a slot is free.
func (l *lane) dispatch() {
	if !l.starting && l.free > 0 && l.waking.Load() == 0 && len(l.queue)+len(l.halves) > 0 {
		l.starting = true
		go l.fly()
	}
}

func (l *lane) fly() {
	if l.coalesces {
		runtime.Gosched() // callers that are ready to run join this batch
	}
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	f := &flight{Client: l.client, lane: l, calls: l.take(), limit: attemptTime}
	f.ctx, f.stop = context.WithCancel(context.Background())
	defer f.stop()
	for _, one := range f.calls {
		one.flight = f
	}
	l.starting = false
	l.free-- // a flight keeps its slot through its retries
	l.dispatch()
	f.run()
	l.free++
	l.dispatch()
}

func (l *lane) take() (calls []*call) {
	if last := len(l.halves) - 1; last >= 0 {
		calls, l.halves = l.halves[last], l.halves[:last]
		return calls
	}
	for size, legs := 0, 0; len(l.queue) > 0; l.queue[0], l.queue = nil, l.queue[1:] {
		one := l.queue[0]
		if one.ended {
			continue
		}
		size, legs = size+len(one.params)+1, legs+one.legs
		if len(calls) > 0 && (len(calls) >= l.itemLimit || size > batchBytesMax || legs > batchLegsMax) {
			break
		}
		calls = append(calls, one)
	}
	return calls
}

// grow raises the item limit after an accepted request.
func (l *lane) grow() {
	if l.coalesces {
		if l.itemLimit += l.itemLimit/8 + 1; l.itemLimit > batchItemsMax {
			l.itemLimit = batchItemsMax
		}
	}
}

// share gives each coalesced payment the reply that it would have got alone.
func (f *flight) share(r *reply, items []reply) *failure {
	switch e := r.Error; {
	case e == nil:
		matches := len(items) == len(f.calls)
		for i := range items {
			matches = matches && items[i].valid()
		}
		if !matches {
			return &failure{text: "the reply to a batch does not match its items"}
		}
		for i, one := range f.calls {
			if e := items[i].Error; e != nil {
				prefix := fmt.Sprintf("items[%d].", i)
				e.Message = strings.TrimPrefix(e.Message, prefix)
				e.Data.Param = strings.TrimPrefix(e.Data.Param, prefix)
			}
			f.deliver(one, &items[i])
		}
	case e.Data.Param == "items" && (e.Data.Code == CodeOverloaded || e.Data.Code == CodeTooManyItems):
		// This is the user's rate limit. A lone payment would have got "overloaded".
		f.delays["payment.create"] = delay{time.Now(), &RPCError{Message: e.Message, Data: ErrorData{
			Code: CodeOverloaded, Retryable: true, Recorded: Ptr(false), RetryAfterMS: rateRetryMS}}}
		f.lane.itemLimit = len(f.calls) / 2
		f.lane.queue = append(f.handBack(), f.lane.queue...)
	case !e.Data.isRecorded(false) || e.Code == accessClass || e.isGeneralDelay():
		for _, one := range f.calls {
			f.deliver(one, r)
		}
	default:
		// Some item made the whole request invalid. Halving finds it, so only its caller fails.
		calls := f.handBack()
		f.lane.halves = append(f.lane.halves, calls[len(calls)/2:], calls[:len(calls)/2])
	}
	return nil
}

// handBack removes the calls from the flight, which then ends.
func (f *flight) handBack() []*call {
	calls := f.calls
	for _, one := range calls {
		one.flight = nil
	}
	f.calls = nil
	return calls
}
