package payledger

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

const pageRows = 1000

// List iterates over rows, and fetches each page when it is needed. It holds no connection, so it
// can be abandoned. Use either Next or NextPage, from one goroutine, and check Err afterwards.
type List[Row, Page any] struct {
	fetch   func(page *Page) error
	open    func(page *Page) (rows []Row, cursor string, last bool)
	stopped func() bool
	fields  map[string]any
	page    *Page
	rows    []Row
	row     Row
	last    bool
	err     error
}

// Next advances to the next row. It returns false at the end, and after an error.
func (l *List[Row, Page]) Next() bool {
	for len(l.rows) == 0 {
		if !l.NextPage() {
			return false
		}
	}
	l.row, l.rows = l.rows[0], l.rows[1:]
	return l.stopped == nil || !l.stopped()
}

// Row returns the row that Next advanced to.
func (l *List[Row, Page]) Row() Row { return l.row }

// NextPage advances to the next page, which may be empty. It returns false at the end, and after
// an error.
func (l *List[Row, Page]) NextPage() bool {
	if l.last || l.err != nil {
		return false
	}
	page := new(Page)
	if l.err = l.fetch(page); l.err != nil || l.last {
		return false
	}
	l.page = page
	l.rows, l.fields["cursor"], l.last = l.open(page)
	return true
}

// Page returns the current page: the whole result of one request.
func (l *List[Row, Page]) Page() *Page { return l.page }

// Err returns the error that ended the iteration, or nil.
func (l *List[Row, Page]) Err() error { return l.err }

// All returns the remaining rows as a sequence for range, which needs Go 1.23. An error is the
// last element.
func (l *List[Row, Page]) All() func(yield func(Row, error) bool) {
	return func(yield func(Row, error) bool) {
		for l.Next() {
			if !yield(l.row, nil) {
				return
			}
		}
		if l.err != nil {
			yield(*new(Row), l.err)
		}
	}
}

func newList[Row, Page any](ctx context.Context, c *Client, method string, p any,
	open func(*Page) ([]Row, string, bool)) *List[Row, Page] {
	l := &List[Row, Page]{open: open, fields: map[string]any{}}
	l.fetch = func(page *Page) error { return c.Call(ctx, method, l.fields, page) }
	data, err := encode(p)
	if l.err = err; err == nil {
		l.err = json.Unmarshal(data, (*Metadata)(&l.fields))
	}
	if l.fields["limit"] == nil {
		l.fields["limit"] = pageRows
	}
	return l
}

// Follow yields each event once and in order, across failovers. It ends when the context ends or
// an error is final, and without an error when the client is closed. It retries outages for ever,
// unless MaxOutage is set. Store the cursor in the same transaction as the events' effects.
func (c *Client) Follow(ctx context.Context, params FollowParams) *List[Event, EventListResult] {
	l := newList(ctx, c, "event.list", params, func(page *EventListResult) ([]Event, string, bool) {
		return page.Events, page.Cursor, false
	})
	switch {
	case params.From == nil && params.Cursor == "":
		l.err = invalid("Follow needs From or a cursor; From: 0 starts at the first event")
	case params.MaxOutage < 0:
		l.err = invalid("MaxOutage must not be negative")
	case c.closed():
		l.err = &Error{Kind: ErrUnavailable, Code: CodeClosed, Message: "the client is closed"}
	}
	ask := func(page *EventListResult, wait bool, timeout time.Duration) error {
		l.fields["wait"] = wait
		one, err := newCall("event.list", l.fields)
		if err != nil {
			return err
		}
		one.follows, one.once = true, wait && params.MaxOutage > 0
		return c.do(ctx, one, timeout, page)
	}
	l.stopped = func() bool {
		if err := ctx.Err(); err != nil {
			l.err = &Error{Kind: ErrUnavailable, Code: CodeAborted, Message: err.Error(), Cause: err}
		}
		return l.err != nil || c.closed()
	}
	l.fetch = func(page *EventListResult) error {
		// A quiet ledger is no outage: MaxOutage starts when a poll fails, and then applies to a
		// request that does not wait.
		err := ask(page, true, 0)
		if params.MaxOutage > 0 && errors.Is(err, ErrUnavailable) {
			err = ask(page, false, params.MaxOutage)
		}
		if failed, ok := err.(*Error); ok && failed.Code == CodeClosed {
			l.last = true
			return nil
		}
		return err
	}
	return l
}
