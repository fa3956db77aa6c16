// Runs the Go library for the conformance suite: JSON lines of commands and answers.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"payledger"
)

type object = map[string]any

type call struct {
	Method, Tag string
	Params      json.RawMessage
	Timeout     float64
	Raw         bool
}

type command struct {
	Number, Width, Take    int
	Factor                 int64
	Op, Client, Code, Name string
	Now                    float64
	Trips                  []float64
	Pages                  bool
	Call                   call
	Calls                  []call
	Tags, Own              []string
	Inputs                 [][]json.RawMessage
	Options                struct {
		Nodes    []string
		Key, CA  string
		Timeout  float64
		Coalesce *bool
		InOrder  bool `json:"in_order"`
	}
}

var (
	clients  = map[string]*payledger.Client{}
	retries  = map[string]*atomic.Int64{}
	tagged   = map[string][]context.CancelFunc{}
	warnings = []string{}
	lock     sync.Mutex // guards tagged, warnings and the output
	anyKey   = regexp.MustCompile(`plk1_\w`)
	kinds    = map[error]string{payledger.ErrRefused: "Refused", payledger.ErrPending: "Pending",
		payledger.ErrUnavailable: "Unavailable", payledger.ErrOutcomeUnknown: "OutcomeUnknown",
		payledger.ErrInvalid: "ValueError"}
)

// watched reports when the library begins to wait, which is after it has queued the call.
type watched struct {
	context.Context
	queued func()
}

func (w watched) Done() <-chan struct{} {
	w.queued()
	return w.Context.Done()
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }

func outcome(value any, err error) object {
	var failed *payledger.Error
	if err == nil {
		return object{"value": value}
	} else if !errors.As(err, &failed) {
		return object{"error": "DriverError", "message": err.Error()}
	}
	kind := "" // an error that matches two kinds gets a name that no case expects
	for one, name := range kinds {
		if errors.Is(err, one) {
			kind += name
		}
	}
	if kind == "Unavailable" && errors.Is(err, context.Canceled) {
		kind = "Cancelled"
	}
	found := object{"error": kind, "message": strings.TrimPrefix(err.Error(), "payledger: "),
		"code": failed.Code, "data": failed.Data, "result": failed.Result,
		"leaks": anyKey.MatchString(fmt.Sprintf("%v %#v %v", err, err, failed.Cause))}
	if failed.ID != "" {
		found["id"] = failed.ID
	}
	if cause, ok := failed.Cause.(*payledger.Error); ok {
		found["cause"] = outcome(nil, cause)
	}
	return found
}

func exported(name string) (text string) {
	for _, word := range strings.Split(name, "_") {
		text += strings.ToUpper(word[:1]) + word[1:]
	}
	return text
}

func warn(text string) {
	lock.Lock()
	defer lock.Unlock()
	warnings = append(warnings, text)
}

// invoke calls the generated method with its own type of parameters.
func invoke(ctx context.Context, client *payledger.Client, c call) (any, error) {
	if c.Raw {
		var result json.RawMessage
		err := client.Call(ctx, c.Method, c.Params, &result)
		return result, err
	}
	target := reflect.ValueOf(client)
	group, name, grouped := strings.Cut(c.Method, ".")
	if grouped {
		target = target.Elem().FieldByName(exported(group))
	} else {
		name = group
	}
	method := target.MethodByName(exported(name))
	arguments := []reflect.Value{reflect.ValueOf(ctx)}
	if method.Type().NumIn() == 2 {
		params := reflect.New(method.Type().In(1))
		decoder := json.NewDecoder(bytes.NewReader(c.Params))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(params.Interface()); err != nil {
			return nil, err
		}
		if follow, ok := params.Interface().(*payledger.FollowParams); ok {
			follow.MaxOutage = seconds(c.Timeout)
		}
		arguments = append(arguments, params.Elem())
	}
	results := method.Call(arguments)
	err, _ := results[len(results)-1].Interface().(error)
	return results[0].Interface(), err
}

func perform(client *payledger.Client, c call, queued func()) object {
	defer queued()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	lock.Lock()
	tagged[c.Tag] = append(tagged[c.Tag], cancel)
	lock.Unlock()
	if c.Timeout != 0 {
		ctx, cancel = context.WithTimeout(ctx, seconds(c.Timeout))
		defer cancel()
	}
	return outcome(invoke(watched{ctx, queued}, client, c))
}

// calls queues the first calls in their order, and returns the function that waits for all.
func calls(client *payledger.Client, c command) func() (any, error) {
	outcomes := make([]object, len(c.Calls))
	var workers sync.WaitGroup
	var next atomic.Int64
	next.Store(int64(c.Width))
	client.Together(func() {
		for first := 0; first < c.Width; first++ {
			var once sync.Once
			queued := make(chan struct{})
			workers.Add(1)
			go func(at int) {
				defer workers.Done()
				for ; at < len(c.Calls); at = int(next.Add(1) - 1) {
					outcomes[at] = perform(client, c.Calls[at], func() { once.Do(func() { close(queued) }) })
				}
			}(first)
			<-queued
		}
	})
	return func() (any, error) {
		workers.Wait()
		return outcomes, nil
	}
}

func iterate(client *payledger.Client, c command) (any, error) {
	list, err := invoke(context.Background(), client, c.Call)
	if err != nil {
		return nil, err
	}
	ask := func(name string) any {
		return reflect.ValueOf(list).MethodByName(name).Call(nil)[0].Interface()
	}
	next, item, items := "Next", "Row", []any{}
	if c.Pages {
		next, item = "NextPage", "Page"
	}
	for (c.Take == 0 || len(items) < c.Take) && ask(next) == true {
		items = append(items, ask(item))
	}
	err, _ = ask("Err").(error)
	return items, err
}

func apply(name string, input []json.RawMessage) (any, error) {
	var first, second string
	var scale int
	var amount payledger.Amount
	var event payledger.Event
	for at, targets := range [][]any{{&first, &amount, &event}, {&second, &scale}}[:len(input)] {
		for _, target := range targets {
			_ = json.Unmarshal(input[at], target) // the function's own argument fits
		}
	}
	switch name {
	case "parse_amount":
		parsed, err := payledger.ParseAmount(first, scale)
		if err != nil {
			return nil, err
		}
		return parsed.Big(), nil
	case "format_amount":
		return amount.Decimal(scale), nil
	case "id_from":
		return payledger.IDFrom(first, second)
	case "new_id":
		return payledger.NewID(), nil
	}
	return event.IsFinalRefusal(), nil
}

// begin does what must happen in the order of the commands, and returns the rest.
func begin(c command) func() (any, error) {
	var value any
	var err error
	switch client := clients[c.Client]; c.Op {
	case "open":
		count, o := new(atomic.Int64), c.Options
		config := payledger.Config{Nodes: o.Nodes, Timeout: seconds(o.Timeout),
			DisableCoalescing: o.Coalesce != nil && !*o.Coalesce,
			InOrder:           o.InOrder,
			OnWarning:         warn,
			OnRetry:           func(payledger.Retry) { count.Add(1) }}
		if o.CA != "" {
			config.CA = []byte(o.CA)
		}
		if c.Own != nil {
			client, err = payledger.NewWithKey(c.Own[0], config)
		} else if o.Key != "" {
			client, err = payledger.NewWithKey(o.Key, config)
		} else {
			client, err = payledger.New(config)
		}
		if err == nil {
			clients[c.Client], retries[c.Client] = client, count
			value = fmt.Sprintf("%+v %#v %+v %#v", client, client, config, config)
		}
	case "calls":
		return calls(client, c)
	case "iterate":
		return func() (any, error) { return iterate(client, c) }
	case "scale":
		return func() (any, error) { return client.Scale(context.Background(), c.Code) }
	case "close":
		return func() (any, error) { return nil, client.Close() }
	case "stretch":
		payledger.AttemptFactor.Store(c.Factor)
	case "pretend":
		client.Pretend(c.Now, c.Trips)
	case "measuring":
		value = client.Measuring()
	case "measured":
		value = client.Measured()
	case "retries":
		value = retries[c.Client].Load()
	case "warnings":
		lock.Lock()
		value, warnings = warnings, []string{}
		lock.Unlock()
	case "cancel":
		lock.Lock()
		for _, tag := range c.Tags {
			for _, cancel := range tagged[tag] {
				cancel()
			}
		}
		lock.Unlock()
	case "apply":
		var outcomes []object
		for _, input := range c.Inputs {
			outcomes = append(outcomes, outcome(apply(c.Name, input)))
		}
		value = outcomes
	}
	return func() (any, error) { return value, err }
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var c command
		if err := input.Decode(&c); err != nil {
			panic(err)
		}
		go func(finish func() (any, error)) {
			answer := outcome(finish())
			answer["number"] = c.Number
			lock.Lock()
			defer lock.Unlock()
			if err := output.Encode(answer); err != nil {
				panic(err)
			}
		}(begin(c))
	}
}
